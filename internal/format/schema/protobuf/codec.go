package protobuf

const (
	anyName = "google.protobuf.Any"
	// maxAnyNesting limits Any inside Any.
	maxAnyNesting = 8
)

func (s *parsed) Validate(payload []byte) error {
	r, err := s.messageOf(payload)
	if err != nil {
		return err
	}
	w := walker{extensions: s.types}
	return w.check(r.message, r.data)
}
