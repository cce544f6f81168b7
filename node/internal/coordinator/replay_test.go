package coordinator

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"millrace/net/wire"
	"millrace/node/host"
	partitionlog "millrace/partition"
	"millrace/partition/batch"
	"millrace/sim"
)

// reader notes the values that it is fed, and refuses "damaged".
type reader struct{ values []string }

func (r *reader) Apply(_ *batch.Header, record *batch.Record) error {
	if string(record.Value) == "damaged" {
		return errors.New("refused")
	}
	r.values = append(r.values, string(record.Value))
	return nil
}

func encoded(t *testing.T, base int64, values ...string) []byte {
	t.Helper()
	records := make([]batch.Record, len(values))
	for i, v := range values {
		records[i].Value = []byte(v)
	}
	b, err := batch.Encode(nil, batch.Header{BaseOffset: base, ProducerID: batch.NoProducer}, records, nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestReplayBatches(t *testing.T) {
	log := slices.Concat(encoded(t, 0, "a", "b"), encoded(t, 2, "c"))
	r := &reader{}
	if err := replayBatches(r, log, 1, batch.NewCoders()); err != nil || !slices.Equal(r.values, []string{"b", "c"}) {
		t.Errorf("from offset 1 on: %q, %v", r.values, err)
	}
	if err := replayBatches(r, log[:len(log)-1], 0, batch.NewCoders()); err == nil {
		t.Error("a batch that is cut short was read")
	}
	err := replayBatches(r, encoded(t, 5, "d", "damaged"), 0, batch.NewCoders())
	if err == nil || !strings.Contains(err.Error(), "record at offset 6") {
		t.Errorf("a damaged record: %v", err)
	}
}

func TestBatchTooLarge(t *testing.T) {
	_, refused := encode([]batch.Record{{Key: []byte("k"), Value: make([]byte, 2000)}}, nil, 1, 1000)
	if refused == nil || (refused.code != wire.ErrMessageTooLarge && refused.code != wire.ErrRecordListTooLarge) {
		t.Errorf("a batch above max.message.bytes: %v", refused)
	}
}

// TestRotIsNotBelieved flips a bit of a partition that has left memory. A coordinator must not take it for what was stored.
func TestRotIsNotBelieved(t *testing.T) {
	found := 0
	for seed := range uint64(30) {
		w := sim.New(seed, sim.Options{})
		n := w.AddNode("n")
		n.Boot(func(h host.Host) {
			defer w.Stop()
			told, err := rotten(h, func() { n.Rot(func(path string) bool { return strings.HasSuffix(path, ".log") }) })
			found += told
			if err != nil {
				w.Fail(err)
			}
		})
		err := w.Run()
		w.Close()
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
	if found == 0 {
		t.Error("no bit of a record was ever met")
	}
}

// rotten replays a partition after something was done to its disk, and says how often the node was told of damage.
func rotten(h host.Host, rot func()) (told int, err error) {
	s := partitionlog.NewShared(h, partitionlog.Options{CacheBytes: 1, LargestChunk: 4096,
		OnCorrupt: func(partitionlog.ID, int64, int64) { told++ }})
	defer s.Close()
	log, err := partitionlog.Create(s, "p", partitionlog.ID{Index: 1}, 0)
	if err != nil {
		return 0, err
	}
	defer log.Close()
	var want []string
	for base := range int64(60) {
		word := strings.Repeat(fmt.Sprint(base, " "), 100)
		want = append(want, word)
		b, err := batch.Encode(nil, batch.Header{BaseOffset: base, ProducerID: batch.NoProducer}, []batch.Record{{Value: []byte(word)}}, nil)
		if err == nil {
			err = log.Append(partitionlog.Batch{Bytes: b, Roll: base%20 == 0})
		}
		if err != nil {
			return 0, err
		}
	}
	log.Publish()
	if _, err := log.Checkpoint(); err != nil {
		return 0, err
	}
	if err := h.Disk.SyncAll(); err != nil {
		return 0, err
	}
	log.Checkpointed()
	if r := new(reader); replay(r, log) != nil || !slices.Equal(r.values, want) {
		return 0, fmt.Errorf("a sound partition gives %d values", len(r.values))
	}
	rot()
	r := new(reader)
	switch err := replay(r, log); {
	case err == nil && !slices.Equal(r.values, want):
		return told, errors.New("rot was taken for what was stored")
	case err != nil && told == 0:
		return told, fmt.Errorf("nobody is told of the damage: %w", err)
	}
	return told, nil
}

// ends notes the records of transactions, and how they end.
type ends struct{ seen []string }

func (e *ends) Apply(h *batch.Header, r *batch.Record) error {
	what := string(r.Value)
	if h.Control() {
		what = []string{"abort", "commit"}[r.Key[3]]
	}
	e.seen = append(e.seen, fmt.Sprint(h.ProducerID, " ", what))
	return nil
}

// TestMarkersThatAreLost gives up the markers of three transactions as damaged: one was the last of its producer, after one the
// producer went on in a new epoch, and one is still open in truth.
func TestMarkersThatAreLost(t *testing.T) {
	w := sim.New(1, sim.Options{})
	var got []string
	w.AddNode("n").Boot(func(h host.Host) {
		defer w.Stop()
		var err error
		if got, err = withoutMarkers(h); err != nil {
			w.Fail(err)
		}
	})
	err := w.Run()
	w.Close()
	want := []string{"1 a", "2 b", "2 abort", "2 c", "2 commit", "3 d", "1 abort"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v; want %q", got, err, want)
	}
}

func withoutMarkers(h host.Host) ([]string, error) {
	s := partitionlog.NewShared(h, partitionlog.Options{})
	defer s.Close()
	log, err := partitionlog.Create(s, "p", partitionlog.ID{Index: 1}, 0)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	next := int64(0)
	add := func(producer int64, epoch int16, value string, roll bool) {
		header := batch.Header{BaseOffset: next, ProducerID: producer, ProducerEpoch: epoch, Attributes: batch.TransactionalBit}
		b, failed := batch.Encode(nil, header, []batch.Record{{Value: []byte(value)}}, nil)
		if value == "" {
			b, failed = batch.EncodeMarker(nil, header, batch.EndMarker{Commit: true, First: -1}, 0)
		}
		err = errors.Join(err, failed, log.Append(partitionlog.Batch{Bytes: b, Roll: roll}))
		next++
	}
	add(1, 0, "a", false)
	add(2, 0, "b", false)
	add(1, 0, "", true) // the segment of offsets 2 and 3
	add(2, 0, "", false)
	add(2, 1, "c", true)
	add(2, 1, "", false)
	add(3, 0, "d", false)
	log.Publish()
	if err != nil || !log.MarkDamaged(2, 0) {
		return nil, fmt.Errorf("damage the markers: %w", err)
	}
	for _, hole := range log.Wanted() {
		fill := log.StartFill(hole)
		fill.Source(partitionlog.SegmentInfo{Base: hole.Start, End: hole.End, Sparse: true})
		if err := fill.Reach(hole.End); err != nil || !log.Take(fill) {
			return nil, fmt.Errorf("give up %v: %w", hole, err)
		}
	}
	if _, err := log.Checkpoint(); err != nil {
		return nil, err
	}
	if err := h.Disk.SyncAll(); err != nil {
		return nil, err
	}
	log.Checkpointed()
	e := new(ends)
	err = replay(e, log)
	return e.seen, err
}
