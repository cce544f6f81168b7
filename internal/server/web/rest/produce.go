package rest

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/schema"
)

// Encoder converts the JSON form of a key or value, which is not null, to its bytes.
type Encoder func(data json.RawMessage) ([]byte, error)

// EncodeBinary decodes a base64 string.
func EncodeBinary(data json.RawMessage) ([]byte, error) {
	if len(data) < 2 || data[0] != '"' {
		return nil, Errorf(400, "binary data must be a base64 string")
	}
	text := []byte(data[1 : len(data)-1])
	if bytes.IndexByte(text, '\\') >= 0 {
		var s string
		if err := json.Unmarshal(data, &s); err != nil {
			return nil, BadJSON(err, 400)
		}
		text = []byte(s)
	}
	out, err := base64.RawStdEncoding.AppendDecode([]byte{}, bytes.TrimRight(text, "="))
	if err != nil {
		return nil, Errorf(400, "binary data must be a base64 string: %v", err)
	}
	return out, nil
}

// EncodeJSON removes white space, so that equal keys get the same partition.
func EncodeJSON(data json.RawMessage) ([]byte, error) {
	if !utf8.Valid(data) {
		return nil, Errorf(400, "JSON data must be UTF-8")
	}
	if !bytes.ContainsAny(data, " \t\r\n") {
		return data, nil
	}
	out := bytes.NewBuffer(make([]byte, 0, len(data)))
	err := json.Compact(out, data)
	return out.Bytes(), err
}

// SchemaEncoder encodes in Confluent's wire format. Avro may be in its own JSON encoding, or else in plain JSON.
func SchemaEncoder(id int32, s schema.Schema) Encoder {
	return func(data json.RawMessage) ([]byte, error) {
		payload, err := s.Encode(data, schema.Options{AvroJSON: true})
		if err != nil && s.Type() == schema.Avro {
			if plain, plainErr := s.Encode(data, schema.Options{}); plainErr == nil {
				payload, err = plain, nil
			}
		}
		if err != nil {
			return nil, &Error{Code: 42205, Message: "Object does not fit to stored schema", Detail: err.Error()}
		}
		return schema.Frame(id, payload), nil
	}
}

// SchemaType returns the schema type of a format's name in any case, or "".
func SchemaType(format string) schema.Type {
	switch strings.ToLower(format) {
	case "avro":
		return schema.Avro
	case "protobuf":
		return schema.Protobuf
	case "jsonschema":
		return schema.JSON
	}
	return ""
}

// SchemaError converts the registry's error for a registration or lookup.
func SchemaError(what string, err error) error {
	e := Explain(err)
	switch e.Status() {
	case 403:
		return Errorf(40301, "%s: %s", what, e.Message)
	case 404, 413, 422:
		return Errorf(42205, "%s: %s", what, e.Message)
	}
	return Errorf(40801, "%s: %s", what, e.Message)
}

// TopicForProduce is FindTopic with metadata up to a second old, if that has the partition.
func TopicForProduce(ctx context.Context, k *kgo.Client, name string, partition int32, missing int) (*Topic, error) {
	a, err := k.RequestCachedMetadata(ctx, metadataRequest([]string{name}), time.Second)
	if err == nil && len(a.Topics) == 1 && a.Topics[0].ErrorCode == 0 && int(partition) < len(a.Topics[0].Partitions) {
		return &a.Topics[0], nil
	}
	return FindTopic(ctx, k, name, missing)
}

// Produce writes records of one topic, and returns the error of each. If ctx ends first, their outcome is unknown.
// After a cancellation it still waits until the client has released them, because the request's memory must cover them.
func Produce(ctx context.Context, k *kgo.Client, records []*kgo.Record) ([]error, error) {
	errs, err := produceOnce(ctx, k, records)
	if err != nil {
		return nil, err
	}
	// The client refuses a topic that was deleted and created again, until it forgets the old one.
	var again []*kgo.Record
	var at []int
	for i, err := range errs {
		if err != nil && errors.Is(err, kerr.UnknownTopicID) {
			again, at = append(again, records[i]), append(at, i)
		}
	}
	if len(again) == 0 {
		return errs, nil
	}
	k.PurgeTopicsFromClient(again[0].Topic)
	second, err := produceOnce(ctx, k, again)
	for i := range second {
		errs[at[i]] = second[i]
	}
	return errs, err
}

func produceOnce(ctx context.Context, k *kgo.Client, records []*kgo.Record) ([]error, error) {
	errs, done := make([]error, len(records)), make(chan struct{})
	if len(records) == 0 {
		return errs, nil
	}
	var left atomic.Int64
	left.Store(int64(len(records)))
	detached := context.WithoutCancel(ctx) // a cancelled record would fail those of other requests
	finish := func(n int) {
		if left.Add(int64(-n)) == 0 {
			close(done)
		}
	}
	unknown := func() error { return fmt.Errorf("the records may or may not have been written: %w", ctx.Err()) }
	for i, r := range records {
		if ctx.Err() != nil {
			finish(len(records) - i)
			awaitDelivery(ctx, done)
			return nil, unknown()
		}
		k.Produce(detached, r, func(_ *kgo.Record, err error) {
			errs[i] = err
			finish(1)
		})
	}
	if !awaitDelivery(ctx, done) {
		return nil, unknown()
	}
	return errs, nil
}

// awaitDelivery waits for done, which the client's delivery timeout bounds. It returns false if ctx times out first.
func awaitDelivery(ctx context.Context, done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	case <-ctx.Done():
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return false
	}
	<-done
	return true
}
