package avro

func (s *parsed) Validate(payload []byte) error {
	_, err := measure(s.root, payload)
	return err
}
