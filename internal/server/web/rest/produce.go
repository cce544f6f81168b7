package rest

import (
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/endpoint"
)

// Encoder converts the JSON form of a key or value, which is not null, to its bytes. It sets the remarks, which the
// caller judges with those of the whole request.
type Encoder func(data document.Value, remarks *schema.Remarks) ([]byte, error)

// EncodeBinary decodes a base64 string.
func EncodeBinary(data document.Value, _ *schema.Remarks) ([]byte, error) {
	out, err := serde.ParseBase64(data)
	if err != nil {
		return nil, Errorf(400, "%v", err)
	}
	return out, nil
}

// EncodeString returns the text of a string.
func EncodeString(data document.Value, _ *schema.Remarks) ([]byte, error) {
	if data.Kind() != document.String {
		return nil, Errorf(400, "data of type STRING must be a string")
	}
	text, err := jsontext.AppendUnquote(make([]byte, 0, len(data.Raw())), data.Raw())
	if err != nil {
		return nil, Errorf(400, "%v", schema.ErrHalfSurrogate)
	}
	return text, nil
}

// EncodeJSON removes white space, so that equal keys get the same partition.
func EncodeJSON(data document.Value, _ *schema.Remarks) ([]byte, error) {
	return data.AppendCompact(make([]byte, 0, len(data.Raw()))), nil
}

// NewFrame returns the beginning of Confluent's wire format, with room for the payload of some JSON.
func NewFrame(id int32, data document.Value) []byte {
	const slack = 16 // for the id, and the JSON of a tiny value
	return schema.AppendHeader(make([]byte, 0, slack+len(data.Raw())), id)
}

// SchemaEncoder encodes in Confluent's wire format. Avro may be in its own JSON encoding, or else in plain JSON.
func SchemaEncoder(id int32, s schema.Schema) Encoder {
	return func(data document.Value, remarks *schema.Remarks) ([]byte, error) {
		out, err := s.AppendValue(NewFrame(id, data), data, schema.Options{AvroJSON: true, Remarks: remarks})
		if err != nil {
			return nil, SchemaMismatch(err)
		}
		return out, nil
	}
}

// SchemaMismatch is the error for a key or value that its schema refuses.
func SchemaMismatch(cause error) error {
	return &Error{Code: 42205, Message: "Object does not fit to stored schema", Detail: cause.Error()}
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
func Produce(ctx context.Context, u endpoint.User, k *kgo.Client, records []*kgo.Record) ([]error, error) {
	if len(records) == 0 {
		return nil, nil
	}
	// The client would retry until its delivery timeout, and then drop the broker's reason.
	topic := records[0].Topic
	if full := CheckBudget(u, topic); full != nil {
		return slices.Repeat([]error{full}, len(records)), nil
	}
	errs, err := produceByName(ctx, k, records)
	why, _ := u.LacksSpace(topic)
	if why == "" {
		return errs, err
	}
	if err != nil {
		return nil, fmt.Errorf("%w; %s", err, why)
	}
	for i, err := range errs {
		if errors.Is(err, kgo.ErrRecordTimeout) || kerr.IsRetriable(err) {
			errs[i] = fmt.Errorf("%w; %s", err, why)
		}
	}
	return errs, nil
}

// produceByName is produceOnce for whichever topic has the records' name.
func produceByName(ctx context.Context, k *kgo.Client, records []*kgo.Record) ([]error, error) {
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
