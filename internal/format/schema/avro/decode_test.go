package avro

import (
	"testing"

	"millrace/internal/format/schema"
)

func TestDecodeWhatOurEncoderNeverWrites(t *testing.T) {
	const decimal = `{"type":"bytes","logicalType":"decimal","precision":30,"scale":3}`
	for _, c := range []struct{ schema, payload, want string }{
		// Unsorted and repeated keys, in a block with its size and in one without.
		{`{"type":"map","values":{"type":"map","values":"int"}}`,
			"\x01\x16\x02b\x04\x02z\x02\x02y\x04\x00" + "\x04\x02a\x02\x02x\x02\x00\x02a\x00" + "\x00",
			`{"a":{},"b":{"y":2,"z":1}}`},
		{`"string"`, "\x08a\xff\x1f\n", "\"a\ufffd\\u001F\\n\""},
		{decimal, "\x00", "0.000"},
		{decimal, "\x06\xff\xff\xfb", "-0.005"},
		{decimal, "\x10\x80\x00\x00\x00\x00\x00\x00\x00", "-9223372036854775.808"},
		{decimal, "\x12\xff\x00\x00\x00\x00\x00\x00\x00\x00", "-18446744073709551.616"},
		{`{"type":"int","logicalType":"time-millis"}`, "\x01", "-1"},
	} {
		s, err := Parse(schema.Source{Text: c.schema})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := s.Decode([]byte(c.payload), schema.Options{}); err != nil || string(got) != c.want {
			t.Errorf("%q as %s: got %s, %v, want %s", c.payload, c.schema, got, err, c.want)
		}
	}
}
