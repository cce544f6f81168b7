package serde

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestAppendJSONRecordAgreesWithTheStruct(t *testing.T) {
	const text = "a\"\\\b\f\n\x01\x7f<&>é\u2028😀"
	r := &kgo.Record{Topic: "t", Partition: 1, Offset: 2, Timestamp: time.UnixMilli(1500), Key: []byte{0xff},
		Value: []byte(text), Headers: []kgo.RecordHeader{{Key: "a"}, {Key: "\xff", Value: []byte{0xfe}}, {Value: []byte{}}}}
	key := Decoded{Format: Int16, JSON: []byte("7")}
	value := Decoded{Schema: Schema{ID: 3, Guessed: true}, JSON: []byte("{\"a\":\"<\u2028\"}"), Message: "M"}
	want, err := json.Marshal(JSONRecord{
		Topic: "t", Partition: 1, Offset: 2, Timestamp: Timestamp{r.Timestamp}, KeyBase64: "/w==", Value: new(text),
		Headers:    []JSONHeader{{Name: "a"}, {Name: "\xff", NameBase64: "/w==", ValueBase64: "/g=="}, {Value: new("")}},
		KeyDecoded: key.JSON, KeyFormat: Int16,
		ValueSchemaID: 3, ValueDecoded: value.JSON, ValueMessage: "M", ValueSchemaGuessed: true,
	})
	if got := AppendJSONRecord(nil, r, &key, &value); err != nil || string(got) != string(want) {
		t.Errorf("got %s, want %s, %v", got, want, err)
	}
}
