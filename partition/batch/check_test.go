package batch

import "testing"

// BenchmarkCheck measures what the validation of schema ids adds to a batch of 160 records of 100 bytes with one id.
func BenchmarkCheck(b *testing.B) {
	records := make([]Record, 160)
	for i := range records {
		records[i].Value = make([]byte, 100)
	}
	encoded, err := Encode(nil, Header{ProducerID: NoProducer}, records, nil)
	if err != nil {
		b.Fatal(err)
	}
	ids := &Check{Inspect: func(*Record) string { return "the fast path was missed" }, Key: Pass{All: true}, Value: Pass{HasPrefix: true}}
	for _, c := range []struct {
		name  string
		check *Check
	}{{"off", nil}, {"id", ids}} {
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				if _, err := Validate(encoded, Options{Check: c.check}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
