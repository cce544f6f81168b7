package group

import (
	"slices"
	"strconv"
	"time"

	"millrace/net/wire"
	"millrace/node/group/kind"
)

// testSettings are the configs of all groups, by name.
type testSettings map[string]string

func (s testSettings) String(name string) string { return s[name] }
func (s testSettings) MaxSize(string) int        { return int(s.Int("max.size")) }

func (s testSettings) Int(name string) int64 {
	n, _ := strconv.ParseInt(s[name], 10, 64)
	return n
}

func (s testSettings) Duration(name string) time.Duration {
	return time.Duration(s.Int(name)) * time.Millisecond
}

// failer is the part of *testing.T and *rapid.T that a kindWorld uses.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

// kindWorld is a world with the group "g" of one of the kinds.
type kindWorld struct {
	*world
	t        failer
	topics   *testCluster
	last     Response
	settings testSettings
}

func newKindWorld(t failer, topics *testCluster) *kindWorld {
	config := DefaultConfig()
	config.InitialRebalanceDelay = 0
	w := &kindWorld{world: newWorld(config), t: t, settings: testSettings{
		"max.size": "5", "share.session.timeout.ms": "45000", "share.heartbeat.interval.ms": "5000",
		"streams.session.timeout.ms": "45000", "streams.heartbeat.interval.ms": "5000",
	}}
	w.world.settings = func(string) kind.Settings { return w.settings }
	w.seen = func(_ uint64, _ Request, r Response) { w.last = r }
	w.setTopics(topics)
	w.failOver(false)
	return w
}

func (w *kindWorld) setTopics(topics *testCluster) {
	w.topics, w.cluster = topics, topics
	w.c.SetCluster(topics, true)
}

// failOver starts a new coordinator. With compact, it reads only the last record of each key, and no tombstones.
func (w *kindWorld) failOver(compact bool) {
	w.t.Helper()
	if compact {
		last := map[string]int{}
		for i, r := range w.log {
			last[string(r.Key)] = i
		}
		w.log = slices.Clone(w.log)
		for i, r := range w.log {
			if last[string(r.Key)] != i || r.Value == nil {
				w.log[i] = Record{Key: []byte{0x7f, 0x7f}} // of an unknown type: it keeps the offsets of the others
			}
		}
	}
	if err := w.restart(); err != nil {
		w.t.Fatalf("replay: %v", err)
	}
}

// call sends a request and returns the response, or nil if there is none yet.
func (w *kindWorld) call(r Request) Response {
	w.last = nil
	w.ask(r)
	return w.last
}

// do sends a request to the group, checks the error code, and returns the response's body.
func (w *kindWorld) do(body kind.Request, want wire.ErrorCode) any {
	w.t.Helper()
	r := w.call(&KindRequest{GroupID: "g", Body: body}).(*KindResponse)
	if r.Error != want {
		w.t.Fatalf("%T: got %v (%s), want %v", body, r.Error, r.ErrorMessage, want)
	}
	return r.Body
}

// listed returns the type and state of the group, or "" if it is not listed.
func (w *kindWorld) listed() string {
	text := ""
	for _, g := range w.call(&ListRequest{}).(*ListResponse).Groups {
		text += g.Type + " " + g.State
	}
	return text
}

func (w *kindWorld) deleteGroup() wire.ErrorCode {
	return w.call(&DeleteRequest{GroupIDs: []string{"g"}}).(*DeleteResponse).Groups[0].Error
}

// commit commits offset 7 of a partition of topic a.
func (w *kindWorld) commit(member string, epoch, partition int32, transaction *Transaction) wire.ErrorCode {
	return w.call(&OffsetCommitRequest{GroupID: "g", MemberID: member, Generation: epoch, Retention: -1, GroupIDNotFound: true,
		Transaction: transaction,
		Topics:      []CommitTopic{{Topic: "a", TopicID: w.topics.topics["a"].ID, Partitions: []CommitPartition{{Partition: partition, Offset: 7}}}},
	}).(*OffsetCommitResponse).Topics[0].Partitions[0].Error
}

func (w *kindWorld) joinClassic(protocol string) *JoinResponse {
	w.ask(&JoinRequest{GroupID: "g", SessionTimeout: 45 * time.Second, RebalanceTimeout: time.Minute,
		ProtocolType: typeConsumer, Protocols: []Protocol{{Name: protocol}}})
	w.advance(time.Millisecond)
	return w.last.(*JoinResponse)
}

func same[T comparable](t failer, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}
