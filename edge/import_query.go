package edge

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/shortline/shortline/storefile"
)

// importTypes are the media types of imports. An empty format is detected from the content.
var importTypes = map[string]storefile.Format{
	"text/csv":             storefile.CSV,
	"application/x-ndjson": storefile.NDJSON,
	"application/ndjson":   storefile.NDJSON,
	"application/geo+json": storefile.GeoJSON,
	"application/vnd.openxmlformats-officedocument.spreadsheetml.sheet": storefile.Excel,
	"application/vnd.google-earth.kml+xml":                              storefile.KML,
	"application/gpx+xml":                                               storefile.GPX,

	"": "", "application/json": "", "application/octet-stream": "", "text/plain": "", "text/tab-separated-values": "",
	"application/xml": "", "text/xml": "", "application/zip": "", "application/vnd.google-earth.kmz": "",
	"application/vnd.ms-excel": "", // what browsers on Windows call a CSV file
}

// parseImport returns the options for reading an import's body.
func parseImport(r *http.Request) (storefile.Options, error) {
	o := storefile.Options{Columns: map[string]string{}}
	_, err := parameters(r.URL.RawQuery, []string{"map", "sheet", "id_from"}, "map", func(name, value string) error {
		switch name {
		case "map":
			field, column, ok := strings.Cut(value, "=")
			if field = strings.TrimSpace(field); !ok {
				return malformed(name, "%q is not of the form field=column, such as map=id=Branch", clip(value))
			}
			if err := knownField(name, field); err != nil {
				return err
			}
			if _, twice := o.Columns[field]; twice {
				return malformed(name, "names two columns for %s", field)
			}
			o.Columns[field] = column
		case "sheet":
			o.Sheet = value
		case "id_from":
			for field := range strings.SplitSeq(value, ",") {
				field = strings.TrimSpace(field)
				if err := knownField(name, field); err != nil {
					return err
				}
				o.IDFrom = append(o.IDFrom, field)
			}
		}
		return nil
	})
	if err != nil {
		return o, err
	}
	format, ok := importTypes[mediaType(r)]
	if !ok {
		return o, &apiError{
			kind: kindMedia,
			detail: fmt.Sprintf("the body is %q; send text/csv, application/x-ndjson or application/geo+json, "+
				"or application/octet-stream for any file of stores", clip(mediaType(r))),
		}
	}
	o.Format = format
	return o, nil
}

func knownField(parameter, field string) error {
	if slices.Contains(storefile.Fields(), field) {
		return nil
	}
	return malformed(parameter, "%q is not a field; there are: %s", clip(field), strings.Join(storefile.Fields(), ", "))
}

// asParameters rewrites advice so that it names query parameters instead of command line flags.
var asParameters = strings.NewReplacer("--map ", "map=", "--sheet ", "sheet=", "--id-from ", "id_from=", "--map", "map",
	"--sheet", "sheet", "--id-from", "id_from")

func importParams() []*huma.Param {
	text := func() *huma.Schema { return &huma.Schema{Type: huma.TypeString} }
	return []*huma.Param{
		{Name: "map", In: "query", Description: "Maps a field to a column or property, as `field=column`: " +
			"`map=id=Branch`. Repeat it for more fields. An empty column name leaves the field out", Explode: ptr(true),
			Schema: &huma.Schema{Type: huma.TypeArray, Items: text()}},
		{Name: "sheet", In: "query",
			Description: "The name or number of a workbook's sheet. The default is the first sheet with a table",
			Schema:      text()},
		{Name: "id_from", In: "query",
			Description: "The fields used to make ids if the file has none, separated by commas: `name,postcode`",
			Schema:      text()},
	}
}

func importBody() *huma.RequestBody {
	b := &huma.RequestBody{Required: true, Content: map[string]*huma.MediaType{},
		Description: "A file of stores: CSV, an Excel workbook, JSON, one JSON store per line, GeoJSON, KML or GPX. " +
			"The format is detected from the content. The media type is used only if the content is ambiguous."}
	for kind := range importTypes {
		// Set the format as an extension. With Format "binary", huma would add application/octet-stream.
		file := &huma.Schema{Type: huma.TypeString, Extensions: map[string]any{"format": "binary"}}
		if kind == "application/json" || kind == "application/geo+json" {
			file.Type = "" // or generated clients put the file in quotes
		}
		if kind != "" {
			b.Content[kind] = &huma.MediaType{Schema: file}
		}
	}
	return b
}
