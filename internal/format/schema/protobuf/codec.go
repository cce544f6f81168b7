package protobuf

import "millrace/internal/format/schema"

const (
	anyName = "google.protobuf.Any"
	// maxAnyNesting limits Any inside Any.
	maxAnyNesting = 8
)

func (s *parsed) Validate(payload []byte) error { return s.ValidateWithin(payload, nil) }

func (s *parsed) ValidateWithin(payload []byte, spend schema.Spend) error {
	r, err := s.meteredMessageOf(payload, spend)
	if err != nil {
		return err
	}
	w := walker{extensions: s.types, spend: spend}
	return w.check(r.message, r.data)
}
