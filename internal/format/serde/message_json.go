package serde

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"millrace/net/wire"
)

const maxMessageJSON = 8 << 20

// messageWriter writes messages of package wire as one JSON object, with the field names of Kafka's tools. Bytes are base64.
type messageWriter struct {
	out []byte
	// consumers is the argument of embedded.
	consumers bool
}

func (w *messageWriter) full() bool { return len(w.out) > maxMessageJSON }

// finish closes the outermost object.
func (w *messageWriter) finish() ([]byte, error) {
	if w.full() {
		return nil, fmt.Errorf("its JSON exceeds %d bytes", maxMessageJSON)
	}
	return append(w.out, '}'), nil
}

// separate writes a comma, unless an object or array has just begun.
func (w *messageWriter) separate() {
	if last := w.out[len(w.out)-1]; last != '{' && last != '[' {
		w.out = append(w.out, ',')
	}
}

func (w *messageWriter) member(name string, value any) {
	w.separate()
	w.out = append(w.out, `"`+name+`":`...)
	w.value(value)
}

// fields writes the members of a struct, or of a pointer to one.
func (w *messageWriter) fields(message any) {
	v := reflect.Indirect(reflect.ValueOf(message))
	for i := range v.NumField() {
		name, value := v.Type().Field(i).Name, v.Field(i).Interface()
		if data, ok := value.([]byte); ok {
			value = embedded(name, data, w.consumers)
		}
		w.member(strings.ToLower(name[:1])+name[1:], value)
	}
}

func (w *messageWriter) value(value any) {
	if id, ok := value.(wire.UUID); ok {
		value = id.String()
	}
	_, isBytes := value.([]byte)
	switch v := reflect.Indirect(reflect.ValueOf(value)); {
	case w.full():
	case v.Kind() == reflect.Struct:
		w.out = append(w.out, '{')
		w.fields(value)
		w.out = append(w.out, '}')
	case v.Kind() == reflect.Slice && !isBytes && !v.IsNil():
		w.out = append(w.out, '[')
		for i := 0; i < v.Len() && !w.full(); i++ {
			w.separate()
			w.value(v.Index(i).Interface())
		}
		w.out = append(w.out, ']')
	default:
		out := bytes.NewBuffer(w.out)
		e := json.NewEncoder(out)
		e.SetEscapeHTML(false)
		_ = e.Encode(value) // strings, integers, Booleans, bytes and nil always encode
		w.out = bytes.TrimSuffix(out.Bytes(), []byte("\n"))
	}
}
