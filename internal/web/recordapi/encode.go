package recordapi

import (
	"encoding/json"
	"fmt"
	"strconv"

	"millrace/internal/registry"
	"millrace/internal/schema"
	"millrace/internal/web/rest"
)

// part is the key or the value of a record, named as in the suffix of a subject.
type part string

const (
	keyPart   part = "key"
	valuePart part = "value"
)

// requestedEncoder returns the encoder that a parameter selects, or nil if it is absent.
func (c *call) requestedEncoder(p part, parameter string) (rest.Encoder, error) {
	text := c.query.Get(parameter)
	if !c.query.Has(parameter) {
		return nil, nil
	}
	if text == "latest" {
		latest, err := c.registry.Version(c.Context(), c.user, c.subject(p), registry.Latest)
		if err != nil {
			return nil, schemaError("the latest schema of "+c.subject(p), err)
		}
		return c.schemaEncoder(p, latest.ID)
	}
	id, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return nil, invalid("%s must be latest or a schema id, not %.100q", parameter, text)
	}
	return c.schemaEncoder(p, int32(id))
}

func (c *call) subject(p part) string { return c.topic + "-" + string(p) }

func (c *call) schemaEncoder(p part, id int32) (rest.Encoder, error) {
	s, err := c.registry.Parsed(c.Context(), id, c.subject(p))
	if err != nil {
		return nil, schemaError(fmt.Sprintf("schema %d", id), err)
	}
	var o schema.Options
	if p == valuePart {
		if o.Message = c.query.Get("message"); o.Message != "" && s.Type() != schema.Protobuf {
			return nil, invalid("the parameter message applies only to Protobuf, but schema %d is %s", id, s.Type())
		}
	}
	return func(data json.RawMessage) ([]byte, error) {
		payload, err := s.Encode(data, o)
		if err != nil {
			return nil, malformed("the %s does not match schema %d: %v", p, id, err)
		}
		return schema.Frame(id, payload), nil
	}, nil
}

// schemaError keeps 404 for a missing topic or partition.
func schemaError(what string, err error) error {
	f := explain(err)
	if f.Status == 404 {
		return malformed("%s: %s", what, f.Message)
	}
	return refuse(f.Status, "%s: %s", what, f.Message)
}

// encoderOf returns the encoder for a line's schema id, or else the request's.
func (w *writer) encoderOf(p part, id *int32) (rest.Encoder, error) {
	if id != nil {
		return w.schemaEncoder(p, *id)
	} else if e := w.encoders[p]; e != nil {
		return e, nil
	}
	return parseData, nil
}
