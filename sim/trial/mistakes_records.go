package trial

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"millrace/net/wire"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
	"millrace/wal"
)

// This file writes the records of the procedure "recovery mistakes", and finds them on the disks.

// ackedRecord is a record that was acknowledged with acks=all, and that no config or request allows to be deleted. It
// has a batch of its own.
type ackedRecord struct {
	name   client.TopicPartition
	id     partition.ID
	offset int64
	crc    uint32
	value  []byte
	// copies are where the last inspection has found it, and previous where the last successful one has.
	copies, previous []recordCopy
	// home is the highest that one of its replicas has had. Replicas with a lower one were superseded.
	home uint64
	// holders are the brokers that have had it in a replica with that home, even if they have dropped it since.
	holders []*machine
	// lossAccepted means that the operator has allowed its partition to continue without it.
	lossAccepted bool
	// afterLoss means that it was written after an accepted loss of its partition. mayBeUndone is then set if recovered
	// metadata may disagree with its leader about that loss.
	afterLoss, mayBeUndone bool
	// excludedLeader means that its leader did not know of an unclean election that had replaced it.
	excludedLeader bool
	// onlyOnLostDisks means that all its replicas were on disks that are declared lost.
	onlyOnLostDisks bool
}

// recordCopy is an occurrence of a record on a disk.
type recordCopy struct {
	machine *machine
	// dir is the directory of the segment, or "wal".
	dir string
	// replica means that it is part of a replica that has served the partition. home is then the number of the
	// reassignment that has created the replica.
	replica bool
	home    uint64
	// dropped means that it is in the WAL entries of a replica that a later entry drops.
	dropped bool
}

func (c recordCopy) String() string { return fmt.Sprint(c.machine, ":", c.dir) }

func (r *ackedRecord) String() string { return fmt.Sprint(r.name.String(), " offset ", r.offset) }

func (r *ackedRecord) inNewestReplicaOf(m *machine) bool {
	return slices.ContainsFunc(r.copies, func(c recordCopy) bool {
		return c.machine == m && c.replica && c.home == r.home
	})
}

func (r *ackedRecord) heldBy(m *machine) bool { return slices.Contains(r.holders, m) }

// remainingCopies returns the copies on trusted brokers. A replica that was dropped after a reassignment had superseded
// it is no copy, although its entries stay in the WAL until a checkpoint.
func (r *ackedRecord) remainingCopies() []recordCopy {
	return filter(r.copies, func(c recordCopy) bool {
		superseded := c.dropped && !r.heldBy(c.machine)
		return c.machine.trusted() && !superseded
	})
}

// listedBy reports whether a client's metadata has the record's partition.
func (r *ackedRecord) listedBy(c *client.Client) bool {
	topic := c.Topic(r.name.Topic)
	return topic != nil && topic.ID == r.id.Topic && int(r.id.Index) < len(topic.Partitions)
}

// write sends a record to each partition at every broker that claims to lead it, even in a cluster that has split.
func (x *mistakes) write() {
	for _, m := range x.where((*machine).up) {
		c := x.connect(m)
		for _, topic := range x.listedTopics(c) {
			for i, p := range c.Topic(topic.name).Partitions {
				if int(p.Leader) == m.id && len(p.InSync) > 0 {
					x.writeRecord(m, c, topic, int32(i))
				}
			}
		}
		c.Close()
	}
}

func (x *mistakes) writeRecord(m *machine, c *client.Client, topic *operatedTopic, index int32) {
	kept := !topic.expiring
	if topic.expiring {
		retention, _ := c.TopicConfig(m.addr(), topic.name, "retention.ms") // without a response, nothing is promised
		kept = retention == "-1"
	}
	r := &ackedRecord{
		name:  client.TopicPartition{Topic: topic.name, Partition: index},
		id:    partition.ID{Topic: c.Topic(topic.name).ID, Index: index},
		value: fmt.Appendf(nil, "%0*x", int(x.d.Skewed(16, 300)), x.d.Uint64()),
		// A broker may acknowledge records until it learns that it was declared lost.
		lossAccepted: m.named, onlyOnLostDisks: m.named,
	}
	r.excludedLeader = x.missedElection(m, r.name)
	r.afterLoss = slices.Contains(x.lossy, r.name.String())
	r.mayBeUndone = slices.Contains(x.disputed, r.name.String()) || (r.afterLoss && !x.hasAdopted(m))
	h := batch.Header{LeaderEpoch: -1, ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: batch.NoSequence}
	record := batch.Record{Timestamp: x.t.host.Clock.Wall().UnixMilli(), Value: r.value}
	encoded, err := batch.Encode(nil, h, []batch.Record{record}, x.t.coders)
	if err != nil {
		panic(err)
	}
	r.crc = binary.BigEndian.Uint32(encoded[17:])
	q := wire.NewProduceRequest()
	q.Acks, q.TimeoutMs = -1, 200
	q.TopicData = []wire.ProduceRequestTopicProduceData{{
		Name: topic.name, TopicId: r.id.Topic,
		PartitionData: []wire.ProduceRequestPartitionProduceData{{Index: index, Records: encoded}},
	}}
	err = request(c, m.addr(), q, func(a *wire.ProduceResponse) error {
		result := a.Responses[0].PartitionResponses[0]
		r.offset = result.BaseOffset
		return result.ErrorCode.Err()
	})
	if err == nil && kept {
		x.records = append(x.records, r)
		x.log("has written", "record", r, "at", m.id)
	}
}

// forgetRecords ends the checks of a topic's records, because the operator deletes it.
func (x *mistakes) forgetRecords(topic string) {
	x.records = filter(x.records, func(r *ackedRecord) bool { return r.name.Topic != topic })
}

// locateRecords reads all disks, and updates the copies of each record.
func (x *mistakes) locateRecords() {
	for _, r := range x.records {
		if r.copies != nil {
			r.previous, r.copies = r.copies, nil
		}
	}
	for _, m := range x.machines {
		contents := readDiskContents(m)
		for _, r := range x.records {
			r.copies = append(r.copies, contents.find(r)...)
		}
	}
	for _, r := range x.records {
		for _, c := range r.copies {
			if c.home > r.home {
				r.home, r.holders = c.home, nil
			}
		}
		r.holders = x.where(func(m *machine) bool { return r.heldBy(m) || r.inNewestReplicaOf(m) })
	}
}

// diskContents are the batches on a disk, without those in files or WAL entries that only wait to be overwritten.
type diskContents struct {
	machine *machine
	// segments has the directories that contain each valid batch.
	segments map[segmentBatch][]string
	walFiles [][]byte
	// replayed are the partitions that a replay of the WAL goes through, and final those that it does not drop again.
	replayed, final []*shard.Survey
}

func readDiskContents(m *machine) *diskContents {
	d := &diskContents{machine: m, segments: map[segmentBatch][]string{}}
	for _, name := range m.node.Files() {
		switch dir := path.Dir(name); {
		case strings.HasSuffix(name, ".wal"):
			d.walFiles = append(d.walFiles, m.node.Contents(name))
		case isSegment(name) && dir != shard.SparesDir:
			for _, b := range readBatches(nil, name, m.node.Contents(name), 0).batches {
				d.segments[b] = append(d.segments[b], dir)
			}
		}
	}
	for _, s := range wal.Survey(d.walFiles) {
		var surveyor shard.Surveyor
		var surveys []*shard.Survey
		entries := s.Entries
		for n := range len(entries) + 1 {
			s.Entries = entries[:n]
			surveys = surveyor.Survey([]wal.RecoveredShard{s})
			for _, one := range surveys {
				if !slices.Contains(d.replayed, one) {
					d.replayed = append(d.replayed, one)
				}
			}
		}
		d.final = append(d.final, surveys...)
	}
	return d
}

func (d *diskContents) find(r *ackedRecord) (copies []recordCopy) {
	for _, dir := range d.segments[segmentBatch{r.offset, r.offset + 1, r.crc, true}] {
		copies = append(copies, d.copyIn(dir, path.Base(dir)))
	}
	for _, s := range d.replayed {
		if s.Partition == r.id && d.logs(s, r) {
			c := d.copyIn("wal", s.Directory)
			c.dropped = !slices.ContainsFunc(d.final, func(f *shard.Survey) bool { return f.Directory == s.Directory })
			copies = append(copies, c)
		}
	}
	return copies
}

// logs reports whether a partition's WAL entries contain a record.
func (d *diskContents) logs(s *shard.Survey, r *ackedRecord) bool {
	if slices.ContainsFunc(s.Batches, func(b shard.SurveyBatch) bool { return b.Base == r.offset && b.CRC == r.crc }) {
		return true
	}
	// The entries of a reassignment have offset ranges, but no checksums of batches.
	copied := slices.ContainsFunc(s.Copies, func(c shard.SurveyCopy) bool {
		return c.Start <= r.offset && r.offset < c.End
	})
	return copied && slices.ContainsFunc(d.walFiles, func(file []byte) bool { return bytes.Contains(file, r.value) })
}

// copyIn describes a copy in dir, which belongs to the replica with the given directory name, if there is one.
func (d *diskContents) copyIn(dir, replica string) recordCopy {
	c := recordCopy{machine: d.machine, dir: dir}
	c.replica = slices.ContainsFunc(d.final, func(s *shard.Survey) bool {
		return s.Directory == replica && s.Passage.Stage != shard.Incoming && s.Passage.Stage != shard.Arrived
	})
	if _, home, moved := strings.Cut(replica, "."); moved && c.replica {
		c.home, _ = strconv.ParseUint(home, 16, 64)
	}
	return c
}

// acceptLoss allows those of some records to go missing from service that none of the remaining brokers has.
func (x *mistakes) acceptLoss(records []*ackedRecord, remaining []*machine) {
	x.locateRecords()
	for _, r := range records {
		if !slices.ContainsFunc(remaining, r.heldBy) {
			r.lossAccepted = true
		}
	}
}

// discountDisks makes checkLastCopies ignore disks that were declared lost, for the records that others still have.
func (x *mistakes) discountDisks(lost []*machine) {
	for _, m := range lost {
		m.gone = true
	}
	for _, r := range x.records {
		if !slices.ContainsFunc(r.holders, (*machine).trusted) {
			r.onlyOnLostDisks = true
		}
	}
}

// checkLastCopies checks that every record is on some disk (E1).
func (x *mistakes) checkLastCopies() bool {
	for _, m := range x.where((*machine).up) {
		m.gone = false
	}
	x.locateRecords()
	for _, r := range x.records {
		counts := func(c recordCopy) bool { return r.onlyOnLostDisks || !c.machine.gone }
		if !slices.ContainsFunc(r.copies, counts) {
			x.t.violate(checks.E1, "recovery: the last copy of %v was removed: it was in %v, and lost disks have %v",
				r, r.previous, r.copies)
			return false
		}
	}
	return true
}
