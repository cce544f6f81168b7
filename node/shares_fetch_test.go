package node

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/share"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/partition/batch"
)

// rawShare is a share session of the group g for partition 0 of t.
type rawShare struct {
	*rawConn
	member string
	topic  wire.UUID
	epoch  int32
}

// newQueue creates the topic t with so many batches of ten records, and starts the group g at offset 0.
func newQueue(t *testing.T, b *Broker, batches int) wire.UUID {
	makeTopic(t, newClient(t, b), "t", 1)
	r := dialRaw(t, b)
	for range batches {
		ask[*wire.ProduceResponse](r, produceRequest("t", -1, rawBatch(10, nil)), 9)
	}
	return startGroup(t, b)
}

// startGroup starts the group g at offset 0 of t, and returns the topic's id.
func startGroup(t *testing.T, b *Broker) wire.UUID {
	q := &wire.AlterShareGroupOffsetsRequest{GroupId: "g", Topics: []wire.AlterShareGroupOffsetsRequestTopic{
		{TopicName: "t", Partitions: make([]wire.AlterShareGroupOffsetsRequestPartition, 1)},
	}}
	dialed := dialRaw(t, b)
	ask[*wire.FindCoordinatorResponse](dialed, &wire.FindCoordinatorRequest{Key: "g"}, 3)
	a := whenLoaded(dialed, q, 0, func(a *wire.AlterShareGroupOffsetsResponse) wire.ErrorCode { return a.ErrorCode })
	if a.ErrorCode != wire.ErrNone || a.Responses[0].Partitions[0].ErrorCode != wire.ErrNone {
		t.Fatalf("alter the offsets: %+v", a)
	}
	return a.Responses[0].TopicId
}

func (s *rawShare) request(records int32, acks ...wire.ShareFetchRequestAcknowledgementBatch) *wire.ShareFetchRequest {
	group := "g"
	s.epoch++
	return &wire.ShareFetchRequest{
		GroupId: &group, MemberId: &s.member, ShareSessionEpoch: s.epoch - 1, MaxWaitMs: 30_000, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: records,
		Topics: []wire.ShareFetchRequestFetchTopic{{TopicId: s.topic, Partitions: []wire.ShareFetchRequestFetchPartition{{AcknowledgementBatches: acks}}}},
	}
}

// summary lists the errors of a response, the base offsets of its batches, and its acquired records.
func summary(a *wire.ShareFetchResponse) string {
	if a.ErrorCode != wire.ErrNone {
		return a.ErrorCode.String()
	}
	var words []string
	p := a.Responses[0].Partitions[0]
	for _, code := range []wire.ErrorCode{p.AcknowledgeErrorCode, p.ErrorCode} {
		if code != wire.ErrNone {
			words = append(words, code.String())
		}
	}
	batch.Batches(p.Records.Bytes(), func(h *batch.Header, _ []byte) error {
		words = append(words, fmt.Sprint("@", h.BaseOffset))
		return nil
	})
	for _, r := range p.AcquiredRecords {
		words = append(words, fmt.Sprintf("%d-%d:%d", r.FirstOffset, r.LastOffset, r.DeliveryCount))
	}
	return strings.Join(words, " ")
}

func (s *rawShare) expect(q *wire.ShareFetchRequest, want string) {
	s.t.Helper()
	if got := summary(ask[*wire.ShareFetchResponse](s.rawConn, q, 2)); got != want {
		s.t.Fatalf("epoch %d: got %q, want %q", q.ShareSessionEpoch, got, want)
	}
}

func acked(first, last int64, kind share.AckType) wire.ShareFetchRequestAcknowledgementBatch {
	return wire.ShareFetchRequestAcknowledgementBatch{FirstOffset: first, LastOffset: last, AcknowledgeTypes: []int8{int8(kind)}}
}

func TestShareFetch(t *testing.T) {
	b := newBroker(t)
	s := &rawShare{rawConn: dialRaw(t, b), member: "a", topic: newQueue(t, b, 5)}
	s.expect(s.request(15), "@0 @10 0-19:1")
	q := s.request(3)
	q.ShareAcquireMode = 1
	s.expect(q, "@20 20-22:1")
	s.expect(s.request(4, acked(1, 1, share.Release), acked(3, 3, share.Release), acked(4, 19, share.Accept)), "@0 @20 1-1:2 3-3:2 23-29:1")
	s.expect(s.request(0, acked(5, 5, share.Accept)), "INVALID_RECORD_STATE")
	s.expect(s.request(0, acked(2, 0, share.Accept)), "INVALID_REQUEST")
	q = s.request(1, acked(0, 0, share.Renew))
	q.IsRenewAck = true
	s.expect(q, "INVALID_REQUEST")
	q = s.request(0, acked(0, 0, share.Renew))
	q.IsRenewAck, q.MaxWaitMs, q.MinBytes, q.MaxBytes = true, 0, 0, 0
	s.expect(q, "")
	s.expect(q, "INVALID_SHARE_SESSION_EPOCH")

	status, code := partsOf(b).features.shares.Describe(share.Key{Group: "g", Topic: s.topic})
	if code != wire.ErrNone || status.Lag != 34 || status.Locks[0].Owner != "a" || status.Locks[0].Host == "" {
		t.Errorf("describe: got %+v and %v, want a lag of 34 and offset 0 locked by a at its host", status, code)
	}

	q = s.request(0, acked(0, 3, share.Accept))
	q.ShareSessionEpoch = share.FinalEpoch
	s.expect(q, "")
	s.expect(s.request(1), "SHARE_SESSION_NOT_FOUND")
	until(t, "the session's locks are released", func() bool { // the response does not wait for that
		status, code := partsOf(b).features.shares.Describe(share.Key{Group: "g", Topic: s.topic})
		return code == wire.ErrNone && len(status.Locks) == 0
	})
	s.epoch = 0
	q = s.request(10)
	q.MinBytes, q.MaxBytes = 1<<20, 1
	s.expect(q, "@20 20-29:2")
}

func TestShareFetchNamesAMarkerWithoutLockingIt(t *testing.T) {
	b, ctx := newBroker(t), testContext(t)
	topic := newQueue(t, b, 0)
	configureGroup(t, b, "share.isolation.level", "read_committed")
	cl := newClient(t, b, kgo.TransactionalID("x"))
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		if err := errors.Join(cl.BeginTransaction(), cl.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr(), cl.EndTransaction(ctx, end)); err != nil {
			t.Fatal(err)
		}
	}
	// The marker of the commit may follow the response, but it precedes the next transaction.
	if err := errors.Join(cl.BeginTransaction(), cl.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr()); err != nil {
		t.Fatal(err)
	}
	s := &rawShare{rawConn: dialRaw(t, b), member: "a", topic: topic}
	s.expect(s.request(10), "@0 @1 @2 @3 1-3:1")
	s.expect(s.request(10, acked(1, 1, share.Gap), acked(2, 3, share.Release)), "@2 2-2:2")
	s.expect(s.request(10, acked(2, 2, share.Release), acked(3, 3, share.Gap)), "@2 2-2:3")
}

func TestAWaitingShareFetchLosesItsPermission(t *testing.T) {
	b := guardedBroker(t)
	topic := newQueue(t, b, 1)
	allow(t, b, strangerHost, access.Read, access.Group, "g")
	reads := allow(t, b, strangerHost, access.Read, access.Topic, "t")
	s := &rawShare{rawConn: dialFrom(t, b, strangerHost), member: "a", topic: topic}
	s.expect(s.request(10), "@0 0-9:1")
	s.send(s.request(10), 2)
	time.Sleep(50 * time.Millisecond) // so that the fetch usually waits already
	setACLs(t, b, catalog.SetACLs{Remove: []catalog.ID{reads}})
	ask[*wire.ProduceResponse](dialRaw(t, b), produceRequest("t", -1, rawBatch(10, nil)), 9)
	if _, a := s.receive(wire.KeyShareFetch, 2); summary(a.(*wire.ShareFetchResponse)) != "TOPIC_AUTHORIZATION_FAILED" {
		t.Fatalf("got %+v, want TOPIC_AUTHORIZATION_FAILED", a)
	}
	admin := &rawShare{rawConn: dialRaw(t, b), member: "b", topic: topic}
	admin.expect(admin.request(10), "@10 10-19:1")
}

func TestAThrottledShareFetchCostsNoDelivery(t *testing.T) {
	b := newBroker(t)
	topic := newQueue(t, b, 30)
	set, err := kadm.NewClient(newClient(t, b)).AlterClientQuotas(testContext(t), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id"}}, Ops: []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 20}},
	}})
	if err != nil || set[0].Err != nil {
		t.Fatal(err, set)
	}
	s := &rawShare{rawConn: dialRaw(t, b), member: "a", topic: topic}
	for delivered := int64(0); delivered < 300; delivered += 10 {
		a := ask[*wire.ShareFetchResponse](s.rawConn, s.request(10), 2)
		if a.ThrottleTimeMs == 0 {
			continue
		}
		if summary(a) != "" {
			delivered += 10
		}
		if status, _ := partsOf(b).features.shares.Describe(share.Key{Group: "g", Topic: topic}); status.Next != delivered {
			t.Fatalf("%d records were delivered, and the queue is %+v", delivered, status)
		}
		return
	}
	t.Fatal("no fetch was throttled")
}

func TestShareFetchPassesCompactedOffsets(t *testing.T) {
	c := testConfig()
	c.SegmentBytes, c.CleanInterval = 1024, 10*time.Millisecond
	b, _ := startBroker(t, t.TempDir(), c)
	cl := newClient(t, b)
	makeTopic(t, cl, "t", 1, "cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0")
	for i := range 40 {
		key := "again"
		if i%20 == 7 {
			key = fmt.Sprint(i)
		}
		if err := cl.ProduceSync(testContext(t), &kgo.Record{Topic: "t", Key: []byte(key), Value: make([]byte, 100)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	topic, _ := partsOf(b).core.Store.Catalog().Topic("t")
	at, _ := partsOf(b).core.Store.Lookup(topic.ID, 0)
	for deadline := time.Now().Add(time.Minute); at.Log.View().Cleaned() < 28 || at.Log.View().Compacting; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("the log is compacted up to offset %d, want 28", at.Log.View().Cleaned())
		}
	}
	s := &rawShare{rawConn: dialRaw(t, b), member: "a", topic: startGroup(t, b)}
	s.expect(s.request(1), "@7 7-7:1")
	s.expect(s.request(1), "@27 27-27:1")
	s.expect(s.request(0, acked(7, 7, share.Accept), acked(27, 27, share.Accept)), "")
	if status, _ := partsOf(b).features.shares.Describe(share.Key{Group: "g", Topic: s.topic}); status.Start < 28 {
		t.Errorf("the queue is %+v, want it to start at 28 or later", status)
	}
}

func TestShareFetchPassesTheCompactedOffsetsOfAnImportedBatch(t *testing.T) {
	whole, err := batch.Encode(nil, batch.Header{ProducerID: -1}, make([]batch.Record, 3), nil)
	if err != nil {
		t.Fatal(err)
	}
	records, err := batch.Read(whole, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	last, err := records.Select(3, nil, func(offset, _ int64) bool { return offset == 2 })
	if err != nil {
		t.Fatal(err)
	}
	b := newBroker(t)
	makeTopic(t, newClient(t, b), "t", 1, "cleanup.policy", "compact")
	s := &rawShare{rawConn: dialRaw(t, b), member: "a", topic: startGroup(t, b)}
	at, _ := partsOf(b).core.Store.Lookup(s.topic, 0)
	importing := partition.ImportState{Number: 1, Active: true}
	for i, step := range []shard.Import{
		{State: importing}, {State: importing, To: 3, Batches: last}, {State: partition.ImportState{Number: 2}},
	} {
		if got := at.Shard.Import(at.ID, step, nil).Get(); got.Error != wire.ErrNone {
			t.Fatalf("import step %d: got %v, want no error", i, got.Error)
		}
	}
	s.expect(s.request(10), "@0 2-2:1")
}
