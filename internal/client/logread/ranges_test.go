package logread

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/partition/batch"
)

// scriptedBroker leads partition 0 of topic t, whose log starts at offset 5. Each fetch gets the next response.
type scriptedBroker struct {
	mu        sync.Mutex
	responses []*kmsg.FetchResponse
	// offsets are those of the fetches so far.
	offsets []int64
	lookups int
}

func withBatches(batches ...[]byte) *kmsg.FetchResponse {
	p := kmsg.FetchResponseTopicPartition{RecordBatches: slices.Concat(batches...)}
	topic := kmsg.FetchResponseTopic{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{p}}
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{topic}}
}

func withError(code *kerr.Error) *kmsg.FetchResponse {
	a := withBatches()
	a.Topics[0].Partitions[0].ErrorCode = code.Code
	return a
}

func (b *scriptedBroker) respond(request kmsg.Request) kmsg.Response {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch q := request.(type) {
	case *kmsg.MetadataRequest:
		b.lookups++
		topic := kmsg.MetadataResponseTopic{Topic: new("t"), Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: 1}}}
		return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{topic},
			Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "broker", Port: 1}}}
	case *kmsg.ListOffsetsRequest:
		topic := kmsg.ListOffsetsResponseTopic{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: 5}}}
		return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{topic}}
	case *kmsg.FetchRequest:
		b.offsets = append(b.offsets, q.Topics[0].Partitions[0].FetchOffset)
		return b.responses[min(len(b.offsets), len(b.responses))-1]
	}
	// These versions have no tagged fields in their headers.
	return &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{
		{ApiKey: 1, MaxVersion: 11}, {ApiKey: 2, MaxVersion: 5}, {ApiKey: 3, MaxVersion: 8}, {ApiKey: 18, MaxVersion: 3},
	}}
}

func (b *scriptedBroker) serve(c net.Conn) {
	defer c.Close()
	for size := make([]byte, 4); ; {
		if _, err := io.ReadFull(c, size); err != nil {
			return
		}
		frame := make([]byte, binary.BigEndian.Uint32(size))
		if _, err := io.ReadFull(c, frame); err != nil {
			return
		}
		q := kmsg.RequestForKey(int16(binary.BigEndian.Uint16(frame)))
		q.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
		_ = q.ReadFrom(frame[10+binary.BigEndian.Uint16(frame[8:]):]) // only that of ApiVersions is not understood
		a := b.respond(q)
		a.SetVersion(q.GetVersion())
		out := a.AppendTo(slices.Clone(frame[:8]))
		binary.BigEndian.PutUint32(out, uint32(len(out)-4))
		if _, err := c.Write(out); err != nil {
			return
		}
	}
}

// readScript reads the offsets up to 10, and returns those of the records.
func readScript(t *testing.T, o Options, responses ...*kmsg.FetchResponse) (b *scriptedBroker, got []int64, _ error) {
	t.Helper()
	b = &scriptedBroker{responses: responses}
	client, err := kgo.NewClient(kgo.SeedBrokers("broker:1"), kgo.DisableClientMetrics(),
		kgo.Dialer(func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			go b.serve(far)
			return near, nil
		}))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	r := Reader{Client: client, Topic: "t"}
	err = r.Read(t.Context(), []Range{{To: 10}}, o, func(records []*kgo.Record) error {
		for _, record := range records {
			got = append(got, record.Offset)
		}
		return nil
	})
	return b, got, err
}

func TestReadSurvivesWhatPasses(t *testing.T) {
	for _, ahead := range []bool{false, true} {
		b, got, err := readScript(t, Options{Patience: time.Hour, SkipDeleted: true, ReadAhead: ahead},
			withError(kerr.OffsetOutOfRange),
			withBatches(batchAt(t, 5, batch.None, 1, zeros(1))),
			&kmsg.FetchResponse{ThrottleMillis: 1},
			withError(kerr.NotLeaderForPartition),
			withBatches(),
			withBatches(batchAt(t, 8, batch.Gzip, 4, zeros(1)))) // after a gap, and beyond the range
		if want := []int64{5, 8, 9}; err != nil || !slices.Equal(got, want) {
			t.Errorf("got the records %v and %v, want %v", got, err, want)
		}
		if want := []int64{0, 5, 6, 6, 6, 6}; !slices.Equal(b.offsets, want) || b.lookups < 3 {
			t.Errorf("got fetches from %v and %d lookups, want %v and at least 3", b.offsets, b.lookups, want)
		}
	}
}

func TestReadFails(t *testing.T) {
	for _, c := range []struct {
		patience    time.Duration
		code        *kerr.Error
		unavailable bool
	}{
		{time.Hour, kerr.OffsetOutOfRange, false},
		{time.Hour, kerr.TopicAuthorizationFailed, false},
		{0, kerr.NotLeaderForPartition, false},
		{time.Nanosecond, kerr.NotLeaderForPartition, true},
	} {
		b, _, err := readScript(t, Options{Patience: c.patience}, withError(c.code))
		_, unavailable := errors.AsType[*UnavailableError](err)
		if !errors.Is(err, c.code) || unavailable != c.unavailable || len(b.offsets) != 1 {
			t.Errorf("%+v: got %v after %d fetches, want that error after one", c, err, len(b.offsets))
		}
	}
}
