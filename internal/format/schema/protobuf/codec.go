package protobuf

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	"millrace/internal/format/schema"
)

const (
	anyName = "google.protobuf.Any"
	// maxAnyNesting limits Any inside Any.
	maxAnyNesting = 8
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
