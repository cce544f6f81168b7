package aside

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"millrace/internal/base/crc"
	"millrace/internal/base/level"
	"millrace/partition"
)

// Copy describes a replica of a partition that was set aside.
type Copy struct {
	// ID is random, and so unique in the cluster.
	ID      string `json:"-"`
	Cluster string `json:"cluster"`
	Broker  int32  `json:"broker"`
	// Topic is the topic's name when the copy was set aside, or "" if the broker did not know it.
	Topic string `json:"topic"`
	// At is when the copy was set aside, in Unix milliseconds, and Generation the cluster's generation then.
	At         int64  `json:"at"`
	Generation uint64 `json:"generation"`
	Origin     Origin `json:"origin"`
	// Missing are the offsets that the live partition is not proven to have, in ascending order. They are all offsets
	// of the copy until Compared is set, which needs a partition with a leader.
	Missing  []partition.OffsetRange `json:"missing"`
	Compared bool                    `json:"compared,omitempty"`
	// Losses are those that the partition had when it was compared. A further one voids the comparison.
	Losses Losses `json:"losses,omitzero"`
	// Orphaned is set once current metadata has failed to account for the copy. Later metadata may have forgotten why.
	Orphaned bool `json:"orphaned,omitempty"`
	// Log has the partition's id, offsets, segments, transactions and remote extents. It may end with records that were
	// never acknowledged.
	Log partition.Checkpoint `json:"-"`
	// Pending is set while segment files may still be in Origin.Directory.
	Pending bool `json:"-"`
	// Unreadable is why the description cannot be read. If it is set, only ID is valid.
	Unreadable error `json:"-"`
}

// Losses changes with each event by which a partition may lose records.
type Losses struct {
	// Generation is the cluster's, Move the last reassignment that may have lost records, and Gaps the number of offset
	// ranges that the partition has given up.
	Generation uint64 `json:"generation"`
	Move       uint64 `json:"move"`
	Gaps       int    `json:"gaps"`
}

// Origin is where a replica was when its shard dropped it.
type Origin struct {
	Directory string `json:"directory"`
	Shard     uint64 `json:"shard"`
	// Home is the number of the reassignment that brought the partition into the shard, or 0. Move is that of the last
	// reassignment in which it took part.
	Home uint64 `json:"home"`
	Move uint64 `json:"move"`
	// Sealed is set if the replica had stopped taking writes for Move, and Incoming if Move had not opened it yet.
	Sealed   bool `json:"sealed,omitempty"`
	Incoming bool `json:"incoming,omitempty"`
}

// Files returns the copy's segments that have a file, followed by those that are known to be corrupt.
func (c *Copy) Files() (files []partition.SegmentInfo) {
	for _, list := range [][]partition.SegmentInfo{c.Log.Segments, c.Log.Damaged} {
		for _, s := range list {
			if s.Bytes > 0 {
				files = append(files, s)
			}
		}
	}
	return files
}

// Bytes returns the size of the copy's local segments.
func (c *Copy) Bytes() (total int64) {
	for _, s := range c.Files() {
		total += s.Bytes
	}
	return total
}

const descriptionFormat = 1

type description struct {
	Format int `json:"format"`
	*Copy
	Checkpoint []byte `json:"checkpoint"`
}

func (c *Copy) encode() []byte {
	body, _ := json.Marshal(description{descriptionFormat, c, c.Log.Encode(nil, level.Ten)}) // it is plain data
	return fmt.Appendf(nil, "%08x\n%s", crc.Checksum(body), body)
}

func (c *Copy) decode(b []byte) error {
	sum, body, _ := bytes.Cut(b, []byte("\n"))
	if string(sum) != fmt.Sprintf("%08x", crc.Checksum(body)) {
		return errors.New("its checksum is wrong")
	}
	d := description{Copy: c}
	err := json.Unmarshal(body, &d)
	if err != nil {
		return err
	}
	if d.Format != descriptionFormat {
		return fmt.Errorf("it has format %d, but this release supports only %d", d.Format, descriptionFormat)
	}
	c.Log, err = partition.DecodeCheckpoint(d.Checkpoint)
	return err
}
