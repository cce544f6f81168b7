package hosted

import (
	"millrace/node/host"
	"millrace/partition"
	"millrace/wal"
)

// Replica is all that the partitions know of the Raft replica that hosts them. It is called only in the shard's task.
// The first four methods are queries without effects. The others are notifications, which never change the partitions.
type Replica interface {
	// State returns the replica's role and progress.
	State() ReplicaState
	// Quorum returns what a leader knows of the other replicas.
	Quorum() Quorum
	// Entry returns an entry of the log, or false if the log in memory lacks that index.
	Entry(index uint64) (wal.Entry, bool)
	// Unreplicated returns the range of the applied entries that a healthy follower still has to read from the
	// leader's disk. It is empty if first > last.
	Unreplicated() (first, last uint64)

	// Wake reports that a request has entered the backlog, so that a quiesced shard must tick again.
	Wake()
	// IncompleteChanged reports that Partitions.Incomplete has changed from previous.
	IncompleteChanged(previous int)
	// RequestRepair reports that a partition lacks records, which must be fetched from another node.
	RequestRepair(partition.ID)
	// RequestArchiving reports that queues have records to write to a dead letter topic.
	RequestArchiving()
}

// ReplicaState is a replica's role and progress at one moment.
type ReplicaState struct {
	Term uint64
	// Applied is the index of the last applied entry.
	Applied uint64
	// CommittedAt is when a leader began to apply the latest committed entries.
	CommittedAt host.Instant
	// Leading is set on the leader, and Serving once that has applied the first entry of its term.
	Leading, Serving bool
	// Failed is set after a fatal error. Requests then get no response.
	Failed bool
}

func (s *Partitions) serving() bool { return s.replica.State().Serving }
func (s *Partitions) failed() bool  { return s.replica.State().Failed }

// unapplied iterates over the entries after the applied one.
func (s *Partitions) unapplied(yield func(wal.Entry) bool) {
	for index := s.replica.State().Applied + 1; ; index++ {
		e, exists := s.replica.Entry(index)
		if !exists || !yield(e) {
			return
		}
	}
}

// Quorum is a leader's view of its shard's replicas at one moment.
type Quorum struct {
	// Members counts all replicas, Peers those other than this one, and InSync those in the ISR.
	Members, Peers, InSync int
	// Majority is the number of durable copies that commit an entry.
	Majority int
	// PeerDiskFull is set if another replica's disk is nearly full, and LacksSpace if the rest are no majority.
	PeerDiskFull, LacksSpace bool
}

// requiredCopies is how many durable copies an acks=all batch of a partition needs, when that is more than the majority
// that commits it; otherwise 0.
func (k *Quorum) requiredCopies(p *hostedPartition) int {
	quorum := k.Majority
	if k.Members == 2 {
		quorum = 1 // a takeover may commit a batch that is already in flight
	}
	if need := k.minInSync(p); need > quorum {
		return need
	}
	return 0
}

// minInSync returns a partition's min.insync.replicas, capped at its replication factor: the shard's size or
// Settings.Wants, whichever is larger.
func (k *Quorum) minInSync(p *hostedPartition) int {
	return min(p.settings.MinInSync, max(k.Members, p.settings.Wants))
}

// MinInSync returns the smallest ISR with which all partitions accept acks=all batches.
func (s *Partitions) MinInSync() (needed int) {
	quorum := s.replica.Quorum()
	for p := range s.all {
		needed = max(needed, quorum.minInSync(p))
	}
	return needed
}

// Elected records that the replica has become the leader. It does not serve yet.
func (s *Partitions) Elected(now host.Instant) {
	s.freed = max(s.freed, s.replica.State().Applied) // not persisted, so assume the latest
	s.admitter.elected = now
}

// BeginServing starts a leader's own work, once it has applied the first entry of its term.
func (s *Partitions) BeginServing() {
	s.restartEnds(s.replica.State().CommittedAt)
	s.reportArchiving()
	s.startPreload()
}

// StepDown discards what only a leader keeps of its partitions.
func (s *Partitions) StepDown() {
	// The appended state counts batches that may never commit. If this replica leads again, it derives that state anew
	// from what it has applied.
	for p := range s.all {
		p.admission = admission{}
	}
	s.cancelSeals()
	s.PublishPlaces()
}
