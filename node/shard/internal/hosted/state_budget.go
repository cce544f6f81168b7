package hosted

import (
	"millrace/node/host"
	"millrace/node/internal/statememory"
	"millrace/partition"
)

// StateKind is a kind of state that a partition keeps in memory and in its checkpoints.
type StateKind int

// The kinds of state.
const (
	ProducerState StateKind = iota
	SegmentState
	AbortedState
	ExtentState
	QueueState
	// StateKinds is their number.
	StateKinds
)

var stateKinds = [StateKinds]struct {
	name string
	// memory is the memory for each encoded byte, including the copies that a checkpoint makes.
	memory int64
	// eighths is the usage of a limit from which large state of this kind stops growing. Producers stop first,
	// because any client can create them, and must not keep other topics from starting segments.
	eighths int64
	// guaranteed is the encoded size that a partition may always reach. Producers count with five batches here.
	guaranteed int64
}{
	ProducerState: {"producers", 2, 6, 12 << 10},
	SegmentState:  {"segments", 16, 7, 4 << 10},
	AbortedState:  {"aborted transactions", 8, 7, 4 << 10},
	ExtentState:   {"remote extents", 4, 7, 4 << 10},
	QueueState:    {"queues", 3, 7, 4 << 10},
}

func (k StateKind) String() string { return stateKinds[k].name }

// In a nearly full budget, a partition's state of one kind may grow to 1/smallStateDivisor of what is left, so that
// the partitions with much state stop first.
const smallStateDivisor = 64

// stateResource is what state takes. Each has a limit of its own.
type stateResource int

const (
	inWAL stateResource = iota
	inMemory
	stateResources
)

// stateBytes is the size of each kind of state in one resource.
type stateBytes [StateKinds]int64

func (s stateBytes) total() (sum int64) {
	for _, bytes := range s {
		sum += bytes
	}
	return sum
}

// stops reports whether a partition that has own bytes of one kind must stop growing, if all partitions use s.
func (s stateBytes) stops(k StateKind, own, limit int64) bool {
	// Other kinds can exceed their part of the limit: on a follower, after an upgrade, or once memory that they have
	// borrowed is no longer unused. That must not stop plain writes.
	if k != ProducerState {
		s[ProducerState] = min(s[ProducerState], limit/8*stateKinds[ProducerState].eighths)
	}
	total := s[k] + min(s.total()-s[k], limit/8*stateKinds[SegmentState].eighths)
	return total >= limit/8*stateKinds[k].eighths && own >= (limit-total)/smallStateDivisor
}

// stateCharge is what the StateBudget counts for one partition.
type stateCharge struct {
	// holder is Settings.Holder.
	holder string
	bytes  [stateResources]stateBytes
	// large is set for the kinds that have reached their guaranteed size.
	large [StateKinds]bool
	// expired is the part of ProducerState that expired producers take, in each resource.
	expired int64
}

// chargeFor returns what the StateBudget counts for the state of a log and the encoded size of its queues.
func chargeFor(size partition.StateSize, queues int64) (c stateCharge) {
	encoded := stateBytes{
		ProducerState: size.Producers, SegmentState: size.Segments, AbortedState: size.Aborted,
		ExtentState: size.Extents, QueueState: queues,
	}
	for k, bytes := range encoded {
		c.bytes[inWAL][k], c.bytes[inMemory][k] = bytes, bytes*stateKinds[k].memory
		c.large[k] = bytes >= stateKinds[k].guaranteed
	}
	// Checksums take no more memory than their encoding.
	c.bytes[inWAL][SegmentState] += size.Checksums
	c.bytes[inMemory][SegmentState] += size.Checksums
	// A producer's later batches cannot be refused, so the producer table counts with space for them, and only a
	// checkpoint's copy with the current size. The WAL needs no such space, because its limit can rise.
	c.bytes[inMemory][ProducerState] = size.FullProducers + size.Producers
	c.large[ProducerState] = size.FullProducers >= stateKinds[ProducerState].guaranteed
	c.expired = size.Expired
	c.bytes[inWAL][ProducerState] += c.expired
	c.bytes[inMemory][ProducerState] += c.expired
	return c
}

// StateBudget limits the state of all partitions of a node. Only leaders consult it, before they propose: a committed
// entry is always applied. Any task may use it. A nil StateBudget is unlimited.
type StateBudget struct {
	walBytes int64
	// memory is nil without a memory limit.
	memory *statememory.Account
	// used has an element for each resource that is limited.
	used [][StateKinds]*host.Counter
	// holders divide the usage of those resources by Settings.Holder.
	holders [stateResources]*statememory.Ledger
	// decoded counts the producers that are kept in decoded form.
	decoded *host.Counter
	// expired is the sum of stateCharge.expired.
	expired *host.Counter
	// Refused counts the requests that were refused.
	Refused *host.Counter
}

// NewStateBudget returns a budget for walBytes of checkpoints and, unless it is nil, an account of memory.
func NewStateBudget(t host.Tasks, walBytes int64, memory *statememory.Account) *StateBudget {
	b := &StateBudget{walBytes: walBytes, memory: memory, decoded: host.NewCounter(t), Refused: host.NewCounter(t)}
	b.expired = host.NewCounter(t)
	b.used = make([][StateKinds]*host.Counter, stateResources)
	b.holders[inWAL] = statememory.NewLedger(t)
	if memory == nil {
		b.used = b.used[:inMemory]
	} else {
		b.holders[inMemory] = memory.Holders()
	}
	for r := range b.resources() {
		for k := range StateKinds {
			b.used[r][k] = host.NewCounter(t)
		}
	}
	return b
}

// resources returns the number of resources that are limited.
func (b *StateBudget) resources() stateResource { return stateResource(len(b.used)) }

// limit returns how much of a resource the state may take now.
func (b *StateBudget) limit(r stateResource) int64 {
	if r == inMemory {
		return b.memory.Limit()
	}
	return b.walBytes
}

func (b *StateBudget) usage(r stateResource) (s stateBytes) {
	for k, used := range b.used[r] {
		s[k] = used.Peek()
	}
	return s
}

// fraction returns the largest fraction of a resource's limit that an amount takes.
func (b *StateBudget) fraction(amount func(stateResource) int64) (largest float64) {
	for r := range b.resources() {
		largest = max(largest, float64(amount(r))/float64(b.limit(r)))
	}
	return largest
}

// Used returns the fraction of the budget that one kind of state takes.
func (b *StateBudget) Used(k StateKind) float64 {
	return b.fraction(func(r stateResource) int64 { return b.used[r][k].Peek() })
}

// TotalUsed returns the fraction of the budget that all state takes.
func (b *StateBudget) TotalUsed() float64 {
	return b.fraction(func(r stateResource) int64 { return b.usage(r).total() })
}

// LimitedByMemory reports whether memory is scarcer than the WAL.
func (b *StateBudget) LimitedByMemory() bool {
	if b.memory == nil {
		return false
	}
	return b.memory.Used() > float64(b.usage(inWAL).total())/float64(b.walBytes)
}

// ProducerUsage is the fraction of a resource that producers take, and that the other kinds take.
type ProducerUsage struct{ Producers, Others float64 }

// ProducerUsages returns the usage of each resource. Memory is measured against the partitions' own share, so that idle
// producers give way before anything is borrowed, and groups and transactional ids never cause an eviction.
func (b *StateBudget) ProducerUsages() (all []ProducerUsage) {
	for r := range b.resources() {
		used, share := b.usage(r), float64(b.walBytes)
		if r == inMemory {
			share = float64(b.memory.Share())
		}
		producers := used[ProducerState]
		all = append(all, ProducerUsage{float64(producers) / share, float64(used.total()-producers) / share})
	}
	return all
}

// Expired producers may take 1/expiredDivisor of the budget. That is half of what eviction leaves to all producers.
const expiredDivisor = 16

// tooManyExpired reports whether the expired producers exceed their part of the WAL or of the partitions' own memory.
func (b *StateBudget) tooManyExpired() bool {
	if b == nil {
		return false
	}
	limit := b.walBytes
	if b.memory != nil {
		limit = min(limit, b.memory.Share())
	}
	return b.expired.Peek() > limit/expiredDivisor
}

// exceededBy reports whether a partition has so much state of one kind that it may have to stop growing. It takes no
// lock, so it is cheap enough for each batch.
func (b *StateBudget) exceededBy(p *hostedPartition, k StateKind) bool {
	// The coordinators limit their own state, and must be able to end transactions and to delete groups.
	if b == nil || p.settings.Internal || !p.charged.large[k] {
		return false
	}
	for r := range b.resources() {
		if b.exceeds(p, k, r) {
			return true
		}
	}
	return false
}

func (b *StateBudget) exceeds(p *hostedPartition, k StateKind, r stateResource) bool {
	return b.usage(r).stops(k, p.charged.bytes[r][k], b.limit(r))
}

// charge replaces what the budget counts for a partition.
func (b *StateBudget) charge(p *hostedPartition, next stateCharge) {
	for r := range b.resources() {
		for k, bytes := range next.bytes[r] {
			if change := bytes - p.charged.bytes[r][k]; change != 0 {
				b.used[r][k].Add(change)
			}
		}
	}
	b.chargeHolder(&p.charged, &next)
	if next.expired != p.charged.expired {
		b.expired.Add(next.expired - p.charged.expired)
	}
	p.charged = next
}

// chargeState brings the StateBudget up to date with a partition. During a migration, a broker can have it in two
// shards. It counts only in the one that accepts requests, so that the temporary copy causes no refusal and no
// eviction.
func (s *Partitions) chargeState(p *hostedPartition) {
	if s.o.State == nil {
		return
	}
	s.o.State.limitDecoded(p)
	var next stateCharge
	if !p.dropped && p.Migration.AcceptsRequests() {
		next = chargeFor(p.log.StateSize(), int64(s.queues.of(p.id).Size()))
		next.holder = p.settings.Holder
	}
	s.o.State.charge(p, next)
}

// releaseState takes the partitions of a replica that has stopped out of the StateBudget.
func (s *Partitions) releaseState() {
	if s.o.State == nil {
		return
	}
	for p := range s.all {
		s.o.State.charge(p, stateCharge{})
		s.o.State.countDecoded(p, 0)
	}
}

// PartitionState is one kind of state of one partition.
type PartitionState struct {
	Partition partition.ID
	Kind      StateKind
	// Used is its fraction of the budget. Refusing is set if it may not grow.
	Used     float64
	Refusing bool
}

// Precedes reports whether a partition explains the usage better than another: it refuses more state, or is larger.
func (s PartitionState) Precedes(other PartitionState) bool {
	if s.Refusing != other.Refusing {
		return s.Refusing
	}
	return s.Used > other.Used
}

// LargestState returns the partition that precedes all others in one kind of state. false means that the shard has
// stopped.
func (h *Handle) LargestState(k StateKind) (*host.Future[PartitionState], bool) {
	return ask(h, func(s *Partitions) (largest PartitionState) {
		b := s.o.State
		for p := range s.all {
			if p.charged.bytes[inMemory][k] == 0 {
				continue
			}
			used := b.fraction(func(in stateResource) int64 { return p.charged.bytes[in][k] })
			if found := (PartitionState{p.id, k, used, b.refuses(p, k)}); found.Precedes(largest) {
				largest = found
			}
		}
		return largest
	})
}
