package hosted

import (
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/batchorder"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/sim"
)

func TestUrgentBatchesPass(t *testing.T) {
	if err := orderBacklogs(); err != nil {
		t.Error(err)
	}
}

// In these backlogs a letter is a batch of the connection of that name, in upper case if it is light. The connections p
// and q belong to one idempotent producer. # is a coordinator's batch, and ! a marker.
func orderBacklogs() error {
	for _, c := range []struct{ arrivals, want string }{
		{"abC", "Cab"},
		{"abCD", "CDab"},
		{"abA", "aAb"},
		{"a!bC", "a!Cb"},
		{"ab!", "ab!"},
		{"ab#", "#ab"},
		{"paQ", "pQa"},
	} {
		internal := partition.ID{Index: 1}
		a := Admitter{partitions: &Partitions{settings: map[partition.ID]Settings{internal: {Internal: true}}}}
		var origins [26]Origin
		for _, letter := range []byte(c.arrivals) {
			q := &Request{kind: entry.KindBatch, batch: batch.Info{Bytes: []byte{letter}}}
			q.batch.ProducerID = batch.NoProducer
			switch name := letter | 0x20; letter {
			case '!':
				q.marker = &Marker{}
			case '#':
				q.partition = internal
			default:
				q.origin, q.urgent = &origins[name-'a'], letter != name
				if name >= 'p' {
					q.batch.ProducerID = 7
				}
			}
			a.insert(q)
		}
		var got []byte
		for _, q := range a.backlog {
			got = append(got, q.batch.Bytes...)
		}
		if string(got) != c.want {
			return fmt.Errorf("arrivals %s: got %s, want %s", c.arrivals, got, c.want)
		}
	}
	return nil
}

func TestAbandonedBatchesAreDropped(t *testing.T) {
	w := sim.New(1, sim.Options{Limit: time.Minute})
	defer w.Close()
	w.AddNode("n").Boot(func(h host.Host) {
		defer w.Stop()
		a := Admitter{o: &Options{Rejections: batchorder.NewTable(h, nil)}}
		for _, c := range []struct{ abandoned, unanswered, want bool }{{false, false, false}, {true, true, false}, {true, false, true}} {
			origin := NewOrigin(h.Tasks)
			origin.queued.Add(1)
			if c.abandoned {
				origin.Abandon()
			}
			q := &Request{kind: entry.KindBatch, origin: origin, unanswered: c.unanswered}
			q.pending = host.NewFuture[Result](h.Tasks)
			dropped := a.dropIfAbandoned(q)
			result, _ := q.pending.Try()
			if timedOut := result.Error == wire.ErrRequestTimedOut; dropped != c.want || timedOut != c.want || origin.Queued() == c.want {
				t.Errorf("%+v: got dropped %v, error %v and queued %v", c, dropped, result.Error, origin.Queued())
			}
		}
	})
	if err := w.Run(); err != nil {
		t.Error(err)
	}
}
