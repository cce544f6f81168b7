package tables

import (
	"fmt"
	"slices"
	"testing"

	"millrace/node/schemas"
)

func TestSchemaHasTheVersionsOfItsTopicsSubject(t *testing.T) {
	for subject, want := range map[string][]int32{
		"t-value":      {2, 1},
		"t-shop.Order": {2, 1},
		"shop.Order":   {2, 1},
		"other-value":  nil,
	} {
		image := &schemas.Image{}
		for offset, v := range []struct {
			subject    string
			number, id int
		}{{"a-value", 1, 1}, {subject, 1, 2}, {subject, 2, 1}} {
			names := fmt.Sprintf(`"subject":%q,"version":%d`, v.subject, v.number)
			image = image.Apply(int64(offset), schemas.Record{
				Key:   fmt.Appendf(nil, `{"keytype":"SCHEMA",%s,"magic":1}`, names),
				Value: fmt.Appendf(nil, `{%s,"id":%d,"schema":"text %[2]d"}`, names, v.id),
			})
		}
		s, err := schemaLookup{image: image, subject: "t-value"}.find(schemas.Ref{ID: 1})
		if err != nil {
			t.Fatalf("%s: got %v, want the schema", subject, err)
		}
		if got := s.Versions(); !slices.Equal(got, want) {
			t.Errorf("%s: got the versions %v, want %v", subject, got, want)
		}
	}
}
