package balance

import (
	"encoding/binary"
	"errors"
	"time"

	"millrace/internal/base/sections"
	"millrace/node/catalog"
)

// loadVersion begins the encoding of a load.
const loadVersion = 1

var errLoad = errors.New("balance: malformed broker load report")

// Encode encodes a load report without Node and Silent, which the requester knows:
//
//	version byte | total z | free z | topics: (id 16 | partitions: (index z | bytes z | traffic z) ...) ...
func (l *Load) Encode() []byte {
	b := binary.AppendVarint(binary.AppendVarint([]byte{loadVersion}, l.Total), l.Free)
	b = binary.AppendUvarint(b, uint64(len(l.Topics)))
	for _, t := range l.Topics {
		b = binary.AppendUvarint(append(b, t.Topic[:]...), uint64(len(t.Partitions)))
		for _, p := range t.Partitions {
			b = binary.AppendVarint(binary.AppendVarint(binary.AppendVarint(b, int64(p.Index)), p.Bytes), p.Traffic)
		}
	}
	return b
}

// Decode is the inverse of Load.Encode.
func Decode(b []byte) (Load, error) {
	f := sections.Fields{Left: b}
	if f.Byte() != loadVersion {
		return Load{}, errLoad
	}
	l := Load{Total: f.Signed(), Free: f.Signed()}
	l.Topics = make([]TopicLoad, 0, f.Count(17))
	for range cap(l.Topics) {
		t := TopicLoad{Topic: f.ID()}
		t.Partitions = make([]PartitionLoad, 0, f.Count(3))
		for range cap(t.Partitions) {
			t.Partitions = append(t.Partitions, PartitionLoad{Index: f.Int32(), Bytes: f.Signed(), Traffic: f.Signed()})
		}
		l.Topics = append(l.Topics, t)
	}
	if !f.Whole() {
		return Load{}, errLoad
	}
	return l, nil
}

// Meters converts a broker's byte counters into rates, smoothed so that short bursts cause no reassignments.
// The zero value is ready to use.
type Meters struct {
	of map[catalog.PartitionID]meter
	at time.Duration
}

type meter struct {
	counted int64
	rate    float64
}

// smooth is how long a change of the rate takes to be seen for the most part.
const smooth = 5 * time.Minute

// Rate replaces the counters in a load with rates. now can come from any monotonic clock. A new or reset
// counter has no rate yet.
func (m *Meters) Rate(l *Load, now time.Duration) {
	next := make(map[catalog.PartitionID]meter, len(m.of))
	passed := (now - m.at).Seconds()
	part := min(passed/smooth.Seconds(), 1)
	for _, t := range l.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if p.Traffic == 0 {
				continue
			}
			id := catalog.PartitionID{Topic: t.Topic, Index: p.Index}
			is := meter{counted: p.Traffic}
			if was, ok := m.of[id]; ok && is.counted >= was.counted && passed > 0 {
				is.rate = was.rate + (float64(is.counted-was.counted)/passed-was.rate)*part
			}
			next[id] = is
			p.Traffic = int64(is.rate)
		}
	}
	m.of, m.at = next, now
}
