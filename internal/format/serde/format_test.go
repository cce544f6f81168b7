package serde

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"pgregory.net/rapid"

	"millrace/net/wire"
	"millrace/node/group/kind"
	"millrace/node/group/sharegroup"
	"millrace/node/group/streamsgroup"
)

func TestFormats(t *testing.T) {
	const id = "123e4567-e89b-12d3-a456-426614174000"
	for _, c := range []struct {
		format     Format
		data, want string
	}{
		{Int16, "fffe", "-2"}, {Int32, "7fffffff", "2147483647"}, {Int64, "8000000000000000", "-9223372036854775808"},
		{Float32, "3dcccccd", "0.1"}, {Float32, "ff800000", `"-Infinity"`}, {Float64, "4132d68700000000", "1234567"},
		{Float64, "0000000000000001", "5e-324"}, {Float64, "7ff8000000000001", `"NaN"`}, {UUID, hex.EncodeToString([]byte(id)), `"` + id + `"`},
	} {
		data, _ := hex.DecodeString(c.data)
		got, err := c.format.Decode(&kgo.Record{Value: data}, Value)
		if string(got.JSON) != c.want || err != nil {
			t.Errorf("%s of %s: got %s, %v, want %s", c.format, c.data, got.JSON, err, c.want)
		}
		again, err := c.format.Encode(string(got.Text()))
		if !bytes.Equal(again, data) {
			t.Errorf("encoding %s as %s: got %x, %v, want %s", got.Text(), c.format, again, err, c.data)
		}
	}
	for data, format := range map[string]Format{"": Int64, "abc": Int32, strings.Repeat("a", 36): UUID, "z" + id[1:]: UUID, "\x00": ConsumerOffsets} {
		if got, err := format.Decode(&kgo.Record{Key: []byte(data)}, Key); err == nil {
			t.Errorf("%s of %q: got %s, want an error", format, data, got.JSON)
		}
	}
}

// keyOf returns a key of __consumer_offsets for the group "g".
func keyOf(number int16) []byte {
	key := append(binary.BigEndian.AppendUint16(nil, uint16(number)), 0, 1, 'g')
	if offsetsTypes[number].second != "" {
		key = append(key, 0, 1, 'x')
	}
	if offsetsTypes[number].name == offsetCommit {
		key = append(key, 0, 0, 0, 3)
	}
	return key
}

func TestEveryTypeOfGroupRecordIsKnown(t *testing.T) {
	for _, k := range []kind.Kind{sharegroup.Kind, streamsgroup.Kind} {
		for _, number := range slices.Concat([]int16{k.GroupKey}, k.PlainKeys, k.NamedKeys) {
			got, named := offsetsTypes[number], slices.Contains(k.NamedKeys, number)
			if !strings.HasPrefix(got.name, k.Name) || (got.second != "") != named {
				t.Errorf("type %d: got %+v, want one of a %s group, with a second string: %v", number, got, k.Name, named)
			}
		}
	}
	for number, typ := range offsetsTypes {
		r := &kgo.Record{Key: keyOf(number)}
		if typ.value != nil {
			if message, ok := typ.value().(wire.Record); ok {
				r.Value, _ = wire.AppendRecord([]byte{0, byte(typ.maxVersion)}, message, typ.maxVersion)
			}
		}
		for _, p := range []Part{Key, Value} {
			got, err := ConsumerOffsets.Decode(r, p)
			if err != nil || json.Valid(got.JSON) != (p.Of(r) != nil) {
				t.Errorf("%s of %s: got %s, %v, want JSON unless it is a tombstone", p, typ.name, got.JSON, err)
			}
		}
	}
}

func TestBadGroupRecords(t *testing.T) {
	// Each task takes three bytes, and ten times as many in JSON.
	large, err := wire.AppendRecord([]byte{0, 0}, &wire.StreamsGroupTargetAssignmentMemberValue{
		ActiveTasks: make([]wire.StreamsGroupTargetAssignmentMemberValueTaskIds, 300_000)}, 0)
	if err != nil {
		t.Fatal(err)
	}
	for want, r := range map[string]*kgo.Record{
		"unknown record type 999": {Key: keyOf(999), Value: []byte{0, 0}},
		"no record type":          {Value: []byte{0, 0}},
		"version 9":               {Key: keyOf(1), Value: []byte{0, 9}},
		"an array of":             {Key: keyOf(2), Value: []byte("\x00\x00\x00\x00\x00\x00\x00\x01\xff\xff\xff\xff\x7f\xff\xff\xff")},
		"at most":                 {Key: keyOf(2), Value: make([]byte, maxOffsetsBytes+1)},
		"JSON exceeds":            {Key: keyOf(21), Value: large},
	} {
		_, err := ConsumerOffsets.Decode(r, Value)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		value := append([]byte{0, 0}, rapid.SliceOf(rapid.ByteRange(0, 3)).Draw(t, "value")...)
		got, err := ConsumerOffsets.Decode(&kgo.Record{Key: keyOf(rapid.Int16Range(0, 23).Draw(t, "type")), Value: value}, Value)
		if err == nil && !json.Valid(got.JSON) {
			t.Fatalf("got %s, want JSON or an error", got.JSON)
		}
	})
}
