package formats

import (
	"fmt"

	"millrace/internal/format/schema"
	"millrace/internal/format/schema/avro"
	"millrace/internal/format/schema/jsonschema"
	"millrace/internal/format/schema/protobuf"
)

// running holds a token for each parse in progress.
var running = make(chan struct{}, 2)

// Parse parses a schema. An empty type means Avro, as in the registry's API.
func Parse(t schema.Type, source schema.Source) (schema.Schema, error) {
	switch t {
	case schema.Avro, "":
		return guarded(avro.Parse, source)
	case schema.Protobuf:
		return guarded(protobuf.Parse, source)
	case schema.JSON:
		return guarded(jsonschema.Parse, source)
	}
	return nil, fmt.Errorf("unknown schema type %.40q: use AVRO, PROTOBUF or JSON", t)
}

func guarded(parse func(schema.Source) (schema.Schema, error), source schema.Source) (s schema.Schema, err error) {
	running <- struct{}{}
	defer func() {
		<-running
		if cause := recover(); cause != nil {
			s, err = nil, fmt.Errorf("the parser failed on this schema: %v", cause)
		}
	}()
	return parse(source)
}
