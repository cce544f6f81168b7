package protobuf

import (
	"bytes"
	"encoding/json"
	"fmt"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"millrace/internal/format/schema"
)

const (
	anyName = "google.protobuf.Any"
	// maxAnyNesting limits Any inside Any. The library copies the content at each level.
	maxAnyNesting = 8
	// textCopies is how often Decode holds the bytes of a payload: in the message, in its JSON and in the compact JSON.
	textCopies = 3
	// maxJSONValues limits what Encode builds. In a google.protobuf.Struct every value becomes a message.
	maxJSONValues = maxDecodeCost / messageCost
)

func (s *parsed) Validate(payload []byte) error {
	r, err := s.messageOf(payload)
	if err != nil {
		return err
	}
	w := walker{extensions: s.types}
	return w.check(r.message, r.data)
}

func (s *parsed) Decode(payload []byte, o schema.Options) (_ []byte, err error) {
	defer recoverAsError(&err)
	r, err := s.messageOf(payload)
	if err != nil {
		return nil, err
	}
	w := &walker{extensions: s.types, estimate: true}
	if err := w.check(r.message, r.data); err != nil {
		return nil, err
	}
	if err := r.checkAmbiguity(o.MixedIndexes); err != nil {
		return nil, err
	}
	return s.toJSON(w, r.message, r.data, o)
}

// toJSON converts a message that the walker has checked.
func (s *parsed) toJSON(w *walker, d protoreflect.MessageDescriptor, data []byte, o schema.Options) ([]byte, error) {
	cost := w.cost + textCopies*len(data)
	if w.sawAny { // its content is measured only after decoding
		cost = maxDecodeCost
	}
	defer schema.Reserve(cost)()
	m, err := s.unmarshal(w, d, data, 0)
	if err != nil {
		return nil, err
	}
	text, err := protojson.MarshalOptions{UseProtoNames: !o.JSONNames, EmitDefaultValues: true, AllowPartial: true, Resolver: s.types}.Marshal(m)
	if err != nil {
		return nil, libraryError(err)
	}
	// The library varies its white space between builds.
	var compact bytes.Buffer
	if err := json.Compact(&compact, text); err != nil {
		return nil, err
	}
	return compact.Bytes(), nil
}

// unmarshal decodes a message that the walker has checked, and checks what the conversion to JSON will decode from its Any fields.
func (s *parsed) unmarshal(w *walker, d protoreflect.MessageDescriptor, data []byte, anyDepth int) (*dynamicpb.Message, error) {
	if anyDepth > maxAnyNesting {
		return nil, fmt.Errorf("%s is nested more than %d deep", anyName, maxAnyNesting)
	}
	m := dynamicpb.NewMessage(d)
	if err := (proto.UnmarshalOptions{AllowPartial: true, Resolver: s.types}).Unmarshal(data, m); err != nil {
		return nil, libraryError(err)
	}
	if !w.sawAny {
		return m, nil
	}
	return m, s.checkAny(w, m, anyDepth)
}

// checkAny looks at decoded messages, not at the bytes, because the type and the value of an Any may come from different
// occurrences of a field.
func (s *parsed) checkAny(w *walker, m protoreflect.Message, anyDepth int) (err error) {
	fields := m.Descriptor().Fields()
	if m.Descriptor().FullName() == anyName {
		url, value := m.Get(fields.ByNumber(1)).String(), m.Get(fields.ByNumber(2)).Bytes()
		if url == "" && len(value) == 0 {
			return nil
		}
		t, err := s.types.FindMessageByURL(url)
		if err != nil {
			return fmt.Errorf("a %s holds the type %q, which the schema neither declares nor imports", anyName, shorten(url))
		}
		if err := w.check(t.Descriptor(), value); err != nil {
			return err
		}
		_, err = s.unmarshal(w, t.Descriptor(), value, anyDepth+1)
		return err
	}
	check := func(v protoreflect.Value) bool {
		if inner, ok := v.Interface().(protoreflect.Message); ok {
			err = s.checkAny(w, inner, anyDepth)
		}
		return err == nil
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Message() == nil:
		case f.IsMap():
			v.Map().Range(func(_ protoreflect.MapKey, v protoreflect.Value) bool { return check(v) })
		case f.IsList():
			for i := 0; i < v.List().Len() && err == nil; i++ {
				check(v.List().Get(i))
			}
		default:
			check(v)
		}
		return err == nil
	})
	return err
}

func (s *parsed) Encode(text []byte, o schema.Options) (_ []byte, err error) {
	defer recoverAsError(&err)
	descriptor, err := s.messageNamed(o.Message)
	if err != nil {
		return nil, err
	}
	if schema.CountValues(text) > maxJSONValues {
		return nil, fmt.Errorf("the JSON has more than %d values", maxJSONValues)
	}
	defer schema.Reserve(schema.TreeCost(text))()
	m := dynamicpb.NewMessage(descriptor)
	reader := protojson.UnmarshalOptions{AllowPartial: true, Resolver: s.types, RecursionLimit: schema.MaxNesting}
	if err := reader.Unmarshal(text, m); err != nil {
		return nil, fmt.Errorf("%s: %w", descriptor.FullName(), libraryError(err))
	}
	payload, err := proto.MarshalOptions{AllowPartial: true, Deterministic: true}.MarshalAppend(indexesOf(descriptor), m)
	if err != nil {
		return nil, libraryError(err)
	}
	// This finds missing required fields. The library's check takes time for every field of every message, set or not.
	if err := s.Validate(payload); err != nil {
		return nil, err
	}
	return payload, nil
}
