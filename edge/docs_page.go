package edge

import (
	"bytes"
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"html/template"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
)

//go:embed docs.html
var pageTemplate string

// page renders the document for people. It loads nothing external, and needs its script only to try calls.
func (d *document) page() ([]byte, error) {
	page, err := template.New("docs").Funcs(template.FuncMap{
		"code": d.codeSpans, "members": d.members, "type": typeText, "json": indented,
		"paragraphs": func(s string) []string { return strings.Split(s, "\n\n") },
	}).Parse(pageTemplate)
	if err != nil {
		return nil, err
	}
	calls := map[string][]documentedCall{}
	for _, call := range d.calls {
		calls[call.Tags[0]] = append(calls[call.Tags[0]], call)
	}
	var problems []Problem
	for _, k := range problemKinds() {
		problems = append(problems, Problem{Type: k.name, Title: k.title, Status: k.status, Detail: k.remedy})
	}
	var out bytes.Buffer
	err = page.Execute(&out, map[string]any{
		"Info": d.Info, "Tags": d.Tags, "Calls": calls, "Schemas": d.Components.Schemas.Map(), "Problems": problems,
	})
	return out.Bytes(), err
}

// pageInput is a parameter with the value that its field starts with.
type pageInput struct {
	*huma.Param
	Value string
}

// Inputs returns the parameters that the example has, or the others.
func (c documentedCall) Inputs(ofExample bool) []pageInput {
	var inputs []pageInput
	for _, p := range c.Parameters {
		value, ok := c.example.Parameters[p.Name]
		if list, isList := value.([]any); isList {
			value = list[0]
		}
		if ok == ofExample && p.Name != steeredParam {
			inputs = append(inputs, pageInput{p, fmt.Sprint(cmp.Or(value, ""))})
		}
	}
	return inputs
}

// Steerable tells whether the call may be redirected to another region.
func (c documentedCall) Steerable() bool {
	return slices.ContainsFunc(c.Parameters, func(p *huma.Param) bool { return p.Name == steeredParam })
}

// Example is the request and the answer that the page shows.
func (c documentedCall) Example() callExample { return c.example }

type pageMember struct {
	Name     string
	Required bool
	Schema   *huma.Schema
}

// members lists the properties of a schema. A named schema keeps the order of its Go type. An unnamed one has its
// required properties first.
func (d *document) members(name string, s *huma.Schema) []pageMember {
	order := slices.Concat(s.Required, slices.Sorted(maps.Keys(s.Properties)))
	if t := d.Components.Schemas.TypeFromRef(schemaPrefix + name); t != nil {
		order = nil
		for _, field := range reflect.VisibleFields(t) {
			order = append(order, jsonName(field))
		}
	}
	var all []pageMember
	for member, p := range s.Properties {
		all = append(all, pageMember{member, slices.Contains(s.Required, member), p})
	}
	slices.SortFunc(all, func(a, b pageMember) int { return slices.Index(order, a.Name) - slices.Index(order, b.Name) })
	return all
}

// typeText says in a few words what a schema allows, with `code` spans.
func typeText(s *huma.Schema) string {
	var forms []string
	switch {
	case s.Ref != "":
		return "`" + strings.TrimPrefix(s.Ref, schemaPrefix) + "`"
	case s.OneOf != nil:
		for _, form := range s.OneOf {
			forms = append(forms, typeText(form))
		}
	case s.Enum != nil:
		for _, value := range s.Enum {
			forms = append(forms, fmt.Sprintf("`%v`", value))
		}
	case s.Items != nil:
		forms = []string{"list of " + typeText(s.Items)}
	case s.Format == "date-time":
		forms = []string{"time"}
	case s.Minimum != nil && s.Maximum != nil:
		forms = []string{fmt.Sprintf("%s from %.10g to %.10g", s.Type, *s.Minimum, *s.Maximum)}
	default:
		forms = []string{s.Type}
	}
	if s.Nullable {
		forms = append(forms, "null")
	}
	text := strings.Join(forms, " or ")
	if s.Default != nil {
		text += fmt.Sprintf(", default `%v`", s.Default)
	}
	return text
}

func indented(v any) (string, error) {
	text, err := json.MarshalIndent(v, "", "  ")
	return string(text), err
}

// codeSpans turns `code` into <code>code</code>, or into a link where it names a schema. It escapes the rest.
func (d *document) codeSpans(s string) template.HTML {
	parts := strings.Split(template.HTMLEscapeString(s), "`")
	for i := 1; i+1 < len(parts); i += 2 {
		if d.Components.Schemas.Map()[parts[i]] != nil {
			parts[i] = `<a href="#schema-` + parts[i] + `">` + parts[i] + "</a>"
		} else {
			parts[i] = "<code>" + parts[i] + "</code>"
		}
	}
	return template.HTML(strings.Join(parts, "")) // #nosec: escaped above
}
