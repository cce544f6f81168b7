package zones

import (
	"encoding/binary"
	"sync"
	"testing"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host/machine"
)

// newMeter returns the meter of broker 1 in zone a. Broker 2 is in a too, 3 in b, and 4 has no rack. No topic exists.
func newMeter(t *testing.T) *Meter {
	h, wait, err := machine.New(machine.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(wait)
	image := &catalog.Image{}
	for i, rack := range []string{"a", "a", "b", ""} {
		image.Brokers = image.Brokers.Set(ordered.Int(i+1), &catalog.Broker{Node: int32(i + 1), Rack: rack})
	}
	return NewMeter(h.Tasks, "a", func() *catalog.Image { return image })
}

func topicID(n int) (id catalog.ID) {
	binary.BigEndian.PutUint64(id[:], uint64(n+1))
	return id
}

func TestPaths(t *testing.T) {
	m := newMeter(t)
	for node, want := range map[int32]Path{2: SameZone, 3: CrossZone, 4: UnknownZone, 5: UnknownZone} {
		if got := m.PathToBroker(node); got != want {
			t.Errorf("broker %d: got %v, want %v", node, got, want)
		}
	}
	for rack, want := range map[string]Path{"a": SameZone, "b": CrossZone, "": UnknownZone, "c": UnknownZone} {
		if got := m.PathToClientRack(rack); got != want {
			t.Errorf("client in %q: got %v, want %v", rack, got, want)
		}
	}
}

func TestNothingIsCountedWithoutARack(t *testing.T) {
	m := NewMeter(nil, "", nil)
	m.Add(topicID(0), Producers, m.PathToClientRack("a"), 1)
	m.Add(topicID(0), Replication, m.PathToBroker(2), 1)
	if got := m.Read(); got != nil {
		t.Errorf("got %v, want nothing", got)
	}
}

func TestCountingDoesNotAllocate(t *testing.T) {
	m := newMeter(t)
	got := testing.AllocsPerRun(100, func() {
		m.Add(topicID(0), Consumers, m.PathToClientRack("b"), 1)
		m.Add(topicID(0), Replication, m.PathToBroker(3), 1)
	})
	if got != 0 {
		t.Errorf("got %v allocations, want 0", got)
	}
}

func TestTopicsAreLimitedAndNoByteIsLost(t *testing.T) {
	const writers, topics = 4, MaxTopics + 100
	m := newMeter(t)
	var all sync.WaitGroup
	for range writers {
		all.Go(func() {
			for n := range topics {
				m.Add(topicID(n), Repair, CrossZone, 1)
			}
		})
	}
	all.Wait()
	if got := m.topics.Load().Len(); got != MaxTopics {
		t.Errorf("got counters for %d topics, want %d", got, MaxTopics)
	}
	got := m.Read()
	if len(got) != 1 || got[0].Bytes[Repair][CrossZone] != writers*topics {
		t.Errorf("after the deletion of all topics: got %v, want only %d bytes without a topic", got, writers*topics)
	}
	if got := m.topics.Load().Len(); got != 0 {
		t.Errorf("got counters for %d deleted topics, want none", got)
	}
}

func TestOverheadIsWhatConnectionsCarryBeyondRecords(t *testing.T) {
	m := newMeter(t)
	for _, step := range []struct{ counted, repaired, carried, want int64 }{{100, 50, 180, 130}, {100, 0, 0, 230}, {0, 0, 110, 240}} {
		m.Add(topicID(1), Replication, CrossZone, step.counted)
		m.Add(topicID(1), Repair, CrossZone, step.repaired)
		m.Carried(Replication, CrossZone, step.carried)
		if got := m.Read()[0].Bytes[Replication][CrossZone]; got != step.want {
			t.Errorf("after %+v: got %d bytes of replication, want %d", step, got, step.want)
		}
	}
}
