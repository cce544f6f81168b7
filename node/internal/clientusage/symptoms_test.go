package clientusage

import (
	"slices"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
)

// commit commits offsets, given as pairs of partition and offset.
func (p *peer) commit(pairs ...int) {
	t := wire.OffsetCommitRequestTopic{TopicId: wire.UUID{1}}
	for pair := range slices.Chunk(pairs, 2) {
		t.Partitions = append(t.Partitions, wire.OffsetCommitRequestPartition{PartitionIndex: int32(pair[0]), CommittedOffset: int64(pair[1])})
	}
	p.send(Request{API: wire.KeyOffsetCommit, Message: &wire.OffsetCommitRequest{GroupId: "g", Topics: []wire.OffsetCommitRequestTopic{t}}})
}

func (p *peer) askForMissingTopic() {
	const code = wire.ErrUnknownTopicOrPartition
	topics := []wire.MetadataResponseTopic{{Name: new("fine")}, {Name: new("missing"), ErrorCode: code}}
	p.send(Request{API: wire.KeyMetadata, Error: code, Response: &wire.MetadataResponse{Topics: topics}})
}

func (p *peer) initProducer(transactionalID *string) {
	p.send(Request{API: wire.KeyInitProducerId, Message: &wire.InitProducerIdRequest{TransactionalId: transactionalID}})
}

func (p *peer) sendEmptyVersions() {
	p.send(Request{API: wire.KeyApiVersions, Error: wire.ErrInvalidRequest})
}

// briefly acts on a connection of its own.
func briefly(act func(*peer)) func(*peer, int) {
	return func(p *peer, _ int) {
		short := p.world.connect(p.who.ClientID)
		act(short)
		short.close()
	}
}

// In each case, 20 connections with one identity repeat an action for 12 seconds and then close.
func TestSymptoms(t *testing.T) {
	const ms, none = time.Millisecond, adminapi.SymptomKind("")
	for _, c := range []struct {
		name         string
		every        time.Duration
		act          func(p *peer, n int)
		want         adminapi.SymptomKind
		topic, group string
	}{
		{"single records", 10 * ms, func(p *peer, _ int) { p.produce("t", 100, 1) }, adminapi.SymptomTinyBatches, "t", ""},
		{"few single records", 100 * ms, func(p *peer, _ int) { p.produce("t", 100, 1) }, none, "", ""},
		{"large records", 10 * ms, func(p *peer, _ int) { p.produce("t", 50_000, 1) }, none, "", ""},
		{"compressed batches", 10 * ms, func(p *peer, _ int) { p.produce("t", 300, 100) }, none, "", ""},
		{"bursts of single records", 10 * ms, func(p *peer, n int) {
			if n%300 < 30 {
				p.produce("t", 100, 1)
			}
		}, none, "", ""},
		{"commits of one partition", 20 * ms, func(p *peer, n int) { p.commit(n%12, n/12) }, adminapi.SymptomSingleCommits, "by-id", "g"},
		{"commits of all partitions", 20 * ms, func(p *peer, n int) { p.commit(0, n/2, 1, (n+1)/2) }, adminapi.SymptomSingleCommits, "by-id", "g"},
		{"a commit for each poll", 20 * ms, func(p *peer, n int) { p.commit(0, 500*n) }, none, "", ""},
		{"commits without progress", 20 * ms, func(p *peer, _ int) { p.commit(0, 7) }, none, "", ""},
		{"automatic commits of few records", time.Second, func(p *peer, n int) { p.commit(0, n) }, none, "", ""},
		{"errors", 100 * ms, func(p *peer, _ int) { p.askForMissingTopic() }, adminapi.SymptomErrorLoop, "missing", ""},
		{"errors during an election", 100 * ms, func(p *peer, n int) {
			if n < 40 {
				p.askForMissingTopic()
			} else {
				p.produce("t", 100, 1)
			}
		}, none, "", ""},
		{"errors on new connections", time.Second, briefly((*peer).askForMissingTopic), adminapi.SymptomErrorLoop, "missing", ""},
		{"sends on new connections", time.Second, briefly(func(p *peer) { p.produce("t", 100, 1) }), adminapi.SymptomShortConnections, "t", ""},
		{"bootstrap connections", time.Second, briefly(func(p *peer) { p.send(Request{API: wire.KeyMetadata}) }), none, "", ""},
		{"probes", time.Second, briefly((*peer).sendEmptyVersions), none, "", ""},
		{"invalid handshakes", time.Second, briefly(func(p *peer) {
			p.who.Library = ""
			p.sendEmptyVersions()
		}), adminapi.SymptomErrorLoop, "", ""},
		{"rare sends", 5 * time.Second, func(p *peer, _ int) { p.produce("t", 100, 1) }, none, "", ""},
		{"producer IDs", 200 * ms, func(p *peer, _ int) { p.initProducer(nil) }, adminapi.SymptomNewProducerIDs, "", ""},
		{"checkpoints", 200 * ms, func(p *peer, _ int) { p.initProducer(new("flink")) }, none, "", ""},
	} {
		w := newWorld(t)
		var peers []*peer
		for range 20 {
			peers = append(peers, w.connect("rdkafka"))
		}
		for n := 0; time.Duration(n)*c.every < 12*time.Second; n++ {
			if n > 0 {
				w.pass(c.every)
			}
			for _, p := range peers {
				c.act(p, n)
			}
		}
		for _, p := range peers {
			p.close()
		}
		got := w.usage("rdkafka").Symptoms
		if c.want == none && len(got) == 0 {
			continue
		}
		if len(got) != 1 || got[0].Kind != c.want || got[0].Topic != c.topic || got[0].Group != c.group {
			t.Errorf("%s: got %+v, want %q with topic %q and group %q", c.name, got, c.want, c.topic, c.group)
		}
	}
}

func TestOneCulpritAmongItsNamesakes(t *testing.T) {
	w := newWorld(t)
	good, bad := w.connect("kgo"), w.connect("kgo")
	bad.remote = "10.0.0.1:5000"
	for range 500 {
		bad.produce("clicks", 100, 1)
		good.produce("orders", 1<<20, 1000)
		w.pass(10 * time.Millisecond)
	}
	want := adminapi.Evidence{Connection: "10.0.0.1:5000", Topic: "clicks"}
	if got := w.usage("kgo").Symptoms; len(got) != 1 || got[0].Evidence != want {
		t.Errorf("got %+v, want tiny batches with %+v", got, want)
	}
}
