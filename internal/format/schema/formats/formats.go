package formats

import (
	"fmt"
	"slices"

	"millrace/internal/format/schema"
	"millrace/internal/format/schema/avro"
	"millrace/internal/format/schema/jsonschema"
	"millrace/internal/format/schema/protobuf"
)

// smallSource is the size up to which a schema with its imports is small.
const smallSource = 32 << 10

// running and runningLarge hold a token for each parse in progress. Small schemas never wait for large ones, one of
// which can take a second and 40 MiB.
var (
	running      = make(chan struct{}, 2)
	runningLarge = make(chan struct{}, 1)
)

// Parse parses a schema. An empty type means Avro, as in the registry's API.
func Parse(t schema.Type, source schema.Source) (schema.Schema, error) {
	first := slices.IndexFunc(source.Imports, func(i schema.Import) bool { return i.Fallback })
	if first < 0 {
		return parseAs(t, source)
	}
	fallback := source
	source.Imports, fallback.Imports = source.Imports[:first], source.Imports[first:]
	parsed, err := parseAs(t, source)
	if err != nil && source.Stored {
		return parseAs(t, fallback)
	}
	return parsed, err
}

func parseAs(t schema.Type, source schema.Source) (schema.Schema, error) {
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
	tokens := running
	if source.Bytes() > smallSource {
		tokens = runningLarge
	}
	tokens <- struct{}{}
	defer func() {
		<-tokens
		if cause := recover(); cause != nil {
			s, err = nil, fmt.Errorf("the parser failed on this schema: %v", cause)
		}
	}()
	return parse(source)
}
