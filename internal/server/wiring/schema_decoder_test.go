package wiring

import (
	"fmt"
	"strings"
	"testing"

	"millrace/node"
)

func TestLargeSchemasDoNotDisplaceSmallOnes(t *testing.T) {
	d := &schemaDecoder{memory: 64 << 20}
	parse := func(doc string) node.ParsedSchema {
		text := `{"type":"record","name":"R","fields":[],"doc":"` + doc + `"}`
		s, err := d.parse(node.SchemaSource{Type: "AVRO", Text: text})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	small := parse("small")
	for i := range 8 {
		parse(fmt.Sprint(i, strings.Repeat("x", 90<<10)))
	}
	if parse("small") != small || d.bytes > d.maxBytes() {
		t.Errorf("got %d bytes in the cache, or the small schema parsed again; want it kept in %d", d.bytes, d.maxBytes())
	}
}
