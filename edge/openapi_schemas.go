package edge

import (
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"
)

const schemaPrefix = "#/components/schemas/"

func newRegistry() huma.Registry { return huma.NewMapRegistry(schemaPrefix, huma.DefaultSchemaNamer) }

// schemaOf adds the type of v to the components, and returns a reference to it.
func (d *document) schemaOf(v any) *huma.Schema {
	return d.Components.Schemas.Schema(reflect.TypeOf(v), true, "")
}

// bodySchema writes the schema of a request body in place. The types inside it stay references; finishSchemas adds
// those that no answer has.
func bodySchema(v any) *huma.Schema {
	t := reflect.TypeOf(v)
	schema := newRegistry().Schema(t, false, "")
	listsNotNull(schema, t)
	if _, ok := v.(StoreAnswer); ok {
		schema.Required = []string{"name", "lat", "lng"} // the id is in the path
	}
	return schema
}

// finishSchemas corrects what huma assumes of Go types.
func (d *document) finishSchemas() {
	registry := d.Components.Schemas
	for name, schema := range registry.Map() {
		if t := registry.TypeFromRef(schemaPrefix + name); t != nil {
			listsNotNull(schema, t)
			schema.AdditionalProperties = nil // or strict clients fail when a later version adds a member
		}
	}
	for _, name := range []string{"Store", "StoreAnswer"} {
		id := registry.Map()[name].Properties["id"]
		id.Pattern, id.MaxLength = `^[A-Za-z0-9._-]+$`, ptr(64)
	}
	d.schemaOf(QueueBody{})
	d.schemaOf(storeReport{})
}

// listsNotNull makes a struct's arrays nullable only if they have the tag nullable. huma makes all arrays nullable, and
// its setting for that is a global.
func listsNotNull(s *huma.Schema, t reflect.Type) {
	for _, field := range reflect.VisibleFields(t) {
		for p := s.Properties[jsonName(field)]; p != nil && p.Type == huma.TypeArray; p = p.Items {
			p.Nullable = field.Tag.Get("nullable") == "true"
		}
	}
}

func jsonName(field reflect.StructField) string {
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	return name
}

// orNull makes these object members nullable.
func orNull(s *huma.Schema, members ...string) {
	for _, name := range members {
		p := s.Properties[name]
		s.Properties[name] = &huma.Schema{
			Description: p.Description, OneOf: []*huma.Schema{{Ref: p.Ref}, {Type: "null"}},
		}
	}
}

// refusedReport is the schema of a QueuesResult with an error.
type refusedReport struct {
	ID    string  `json:"id" doc:"The id that the update named"`
	Error Problem `json:"error" doc:"Why it was refused"`
}

// Schema makes the two forms of a result one schema.
func (QueuesResult) Schema(r huma.Registry) *huma.Schema {
	return &huma.Schema{OneOf: []*huma.Schema{
		r.Schema(reflect.TypeFor[QueueAnswer](), true, ""), r.Schema(reflect.TypeFor[refusedReport](), true, ""),
	}}
}
