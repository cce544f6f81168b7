package diskspace

import (
	"fmt"
	"slices"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition"
)

const (
	// A volume keeps a tenth of its inodes free, and at most these numbers.
	maxDataInodeReserve = 100_000
	maxWALInodeReserve  = 100
	// unlimitedInodes is the budget of a file system without a limit.
	unlimitedInodes = 1 << 60
	// rollShare is by how much the spare inodes must exceed those of the rolls that a node admits in one CheckEvery. The
	// segments that the other nodes roll as leaders need files here too.
	rollShare = 4
)

// Inodes is a measurement of a volume's inodes.
type Inodes struct {
	// Pending is the number of files that are yet to be created. spare is how many inodes are free beyond those and the reserve.
	Pending, spare int64
	Allowed        shard.Space
}

// decideInodes applies the thresholds of the bytes to inodes: produce requests need the whole reserve, and other growth half
// of it. Internal topics may use more, because their active segments are among the pending files.
func decideInodes(usage host.Usage, pending, maxReserve int64) Inodes {
	if usage.Inodes == 0 {
		return Inodes{Pending: pending, spare: unlimitedInodes, Allowed: shard.Space{Produce: true, Coordinate: true, Grow: true}}
	}
	free, reserve := usage.FreeInodes-pending, inodeReserve(usage, maxReserve)
	return Inodes{
		Pending: pending, spare: free - reserve,
		Allowed: shard.Space{Produce: free >= reserve, Grow: free >= reserve/2, Coordinate: free >= reserve/8},
	}
}

func inodeReserve(usage host.Usage, maxReserve int64) int64 { return min(usage.Inodes/10, maxReserve) }

// inodeMonitor is the part of the Monitor that counts inodes.
type inodeMonitor struct {
	// data and wal are the last measurements. wal allows everything unless the WAL has a volume of its own.
	data, wal *host.Snapshot[Inodes]
	// rolls is shard.Options.Rolls. promised is the inodes of recently accepted partitions, which may not be pending yet.
	rolls, promised *host.Counter
	// renewAt is when both are next reset. Resetting them at each check would forget the requests that are in flight.
	renewAt host.Instant
}

func newInodeMonitor(tasks host.Tasks) *inodeMonitor {
	unlimited := decideInodes(host.Usage{}, 0, 0)
	m := &inodeMonitor{
		data: host.NewSnapshot(tasks, &unlimited), wal: host.NewSnapshot(tasks, &unlimited),
		rolls: host.NewCounter(tasks), promised: host.NewCounter(tasks),
	}
	m.rolls.Add(unlimitedInodes)
	return m
}

// DataInodes returns the last measurement of the data volume.
func (s *Monitor) DataInodes() *Inodes { return s.inodes.data.Peek() }

// WALInodes returns the last measurement of the WAL's own volume. Without one it allows everything.
func (s *Monitor) WALInodes() *Inodes { return s.inodes.wal.Peek() }

// Rolls returns the counter for shard.Options.Rolls.
func (s *Monitor) Rolls() *host.Counter { return s.inodes.rolls }

// MeasureData returns the usage of the data volume, and updates what its inodes allow.
func (s *Monitor) MeasureData() (host.Usage, error) {
	// In this order, a file that is created or claimed during the measurement counts twice at worst.
	left := s.Partitions.InodesLeft()
	pending := s.Partitions.PendingFiles()
	usage, err := s.host.Disk.Usage()
	if err != nil {
		return usage, errUsage("data directory", err)
	}
	state := decideInodes(usage, pending, maxDataInodeReserve)
	s.Partitions.AllowInodes(state.spare, left)
	s.publishInodes(s.inodes.data, state, usage, s.o.DataDir)

	m := s.inodes
	rolls := max(state.spare/(rollShare*partition.FilesPerSegment), 1)
	if now := s.host.Clock.Now(); now >= m.renewAt {
		m.renewAt = now.Add(CheckEvery)
		m.rolls.Add(rolls - m.rolls.Load())
		m.promised.Add(-m.promised.Load())
	} else if excess := m.rolls.Load() - rolls; excess > 0 {
		m.rolls.Add(-excess)
	}
	return usage, nil
}

// publishInodes stores a volume's new state, and logs when it starts or stops rejecting produce requests.
func (s *Monitor) publishInodes(to *host.Snapshot[Inodes], state Inodes, usage host.Usage, dir string) {
	previous := *to.Peek()
	if state == previous {
		return
	}
	to.Store(&state)
	switch {
	case previous.Allowed.Produce && !state.Allowed.Produce:
		s.host.Log.Error("a volume is nearly out of inodes: rejecting produce requests and new partitions; remove other programs' files "+
			"from it, or enlarge it; on the data volume, deleting topics or records helps too",
			"directory", dir, "free inodes", usage.FreeInodes, "files to create", state.Pending)
	case !previous.Allowed.Produce && state.Allowed.Produce:
		s.host.Log.Info("the volume has free inodes again", "directory", dir, "free inodes", usage.FreeInodes)
	}
}

// MayCompact reports whether the data volume has inodes for the output of a compaction. That may use the first half of the
// reserve: it can merge segments, and so free inodes.
func (s Inodes) MayCompact(internal bool) bool {
	if internal {
		return s.Allowed.Coordinate
	}
	return s.Allowed.Grow
}

// RefuseInodes returns the result of a command whose new partitions would take this node's last inodes, or nil.
// It calls current only on a volume with limited inodes.
func (s *Monitor) RefuseInodes(c catalog.Command, node int32, current func() *catalog.Image) *catalog.Result {
	m := s.inodes
	spare := m.data.Peek().spare
	if spare == unlimitedInodes {
		return nil
	}
	image := current()
	id, first, end := newPartitions(image, c)
	if end <= first {
		return nil
	}
	needed := int64(end-first) * partition.FilesPerPartition
	if m.promised.Add(needed) <= spare {
		return nil
	}
	m.promised.Add(-needed)
	// Not every partition needs a replica here, and an invalid command should fail with its own error.
	trial, result := catalog.Apply(image, image.Index+1, c)
	topic, stored := trial.StoredTopic(id)
	if result.Error != wire.ErrNone || !stored {
		return nil
	}
	needed = countReplicas(topic.Partitions[first:], node) * partition.FilesPerPartition
	if needed == 0 || m.promised.Add(needed) <= spare {
		return nil
	}
	available := max(spare-m.promised.Add(-needed), 0)
	return &catalog.Result{Error: wire.ErrKafkaStorageError, Message: fmt.Sprintf(
		"the new partitions need %d inodes on broker %d, whose data volume can spare %d: create fewer, delete topics, "+
			"remove other programs' files from the volume, or enlarge it", needed, node, available)}
}

// newPartitions returns the non-internal topic to which a command adds partitions, and their range.
func newPartitions(image *catalog.Image, c catalog.Command) (topic catalog.ID, first, end int) {
	switch c := c.(type) {
	case catalog.BeginImport:
		if _, exists := image.TopicByID(c.Topic.ID); !exists {
			return newPartitions(image, c.Topic)
		}
	case catalog.CreateTopic:
		if _, exists := image.Topic(c.Name); !exists && !catalog.IsInternal(c.Name) {
			return c.ID, 0, max(int(c.Partitions), len(c.Assignments))
		}
	case catalog.CreatePartitions:
		if t, exists := image.Topic(c.Name); exists {
			return t.ID, len(t.Partitions), int(c.Count)
		}
	}
	return catalog.ID{}, 0, 0
}

func countReplicas(partitions []*catalog.Partition, node int32) (n int64) {
	for _, p := range partitions {
		if slices.Contains(p.Replicas, node) {
			n++
		}
	}
	return n
}
