package reassignment

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/store"
)

// All brokers apply a catalog command at the same time, which stalls their clients.
const (
	// MaxMovesPerCommand limits the reassignments in one command.
	MaxMovesPerCommand = 125
	// betweenMoves is the pause before the next command of the same request.
	betweenMoves = 25 * time.Millisecond
)

// noReassignment is Kafka's message for NO_REASSIGNMENT_IN_PROGRESS.
const noReassignment = "No partition reassignment is in progress."

// alterPartitionReassignments reassigns partitions, or cancels the reassignment of those with a null replica list (KIP-455). It
// responds once the reassignments are committed; they continue in the background.
//
// Versions: 1 can forbid changing the replication factor (KIP-860). A tagged field starts the balancer instead.
func (s *Service) alterPartitionReassignments(c *core.Request, q *wire.AlterPartitionReassignmentsRequest) wire.Message {
	b := s.broker
	a := wire.NewAlterPartitionReassignmentsResponse()
	a.AllowReplicationFactorChange = q.AllowReplicationFactorChange
	if len(q.Topics) == 0 {
		a.ErrorMessage = new(string) // as in Kafka
	}
	for _, t := range q.Topics {
		r := wire.AlterPartitionReassignmentsResponseReassignableTopicResponse{Name: t.Name}
		for _, p := range t.Partitions {
			r.Partitions = append(r.Partitions, wire.AlterPartitionReassignmentsResponseReassignablePartitionResponse{PartitionIndex: p.PartitionIndex})
		}
		a.Responses = append(a.Responses, r)
	}
	if code := c.Authorize(core.OnCluster(access.Alter)); code != wire.ErrNone {
		refuseReassignments(a, code, core.AuthorizationMessage(code))
		return a
	}
	deadline := c.ChangeDeadline(q.TimeoutMs)
	if q.MillraceBalance != 0 {
		s.balanceNow(c, q, a, deadline)
		return a
	}
	image, failed := c.LinearizableCatalog(deadline)
	if failed.Error != wire.ErrNone {
		refuseReassignments(a, failed.Error, core.NullString(failed.Message))
		return a
	}
	r := reassigning{image: image, keepsFactor: !q.AllowReplicationFactorChange, wanted: map[catalog.PartitionID]*reassignment{}}
	r.set = b.Store
	for i := range q.Topics {
		for n := range q.Topics[i].Partitions {
			r.add(q.Topics[i].Name, &q.Topics[i].Partitions[n], &a.Responses[i].Partitions[n])
		}
	}
	reason := "asked for by a client"
	if c.Principal != nil && c.Principal.User() != access.Anonymous {
		reason = "asked for by " + c.Principal.User()
	}
	reason = cmp.Or(core.Truncate(q.MillraceReason), reason)
	move := catalog.MovePartitions{Token: b.Topics.NewID(), Begun: b.Host.Clock.Wall().UnixMilli(), Reason: reason}
	moves, cancelled := r.sorted()
	// All pauses together take at most a quarter of the request's time.
	pause := min(betweenMoves, deadline.Sub(b.Host.Clock.Now())/time.Duration(4*len(moves)/MaxMovesPerCommand+1))
	for some := range slices.Chunk(moves, MaxMovesPerCommand) {
		if move.Moves != nil {
			c.Blocked(func() { b.Host.Clock.Sleep(pause) })
		}
		move.Moves = nil
		for _, w := range some {
			move.Moves = append(move.Moves, catalog.Reassignment{ID: w.id, Replicas: w.replicas})
		}
		refuseEach(some, c.ChangeCatalog(move, deadline, core.OnCluster(access.Alter)))
	}
	for some := range slices.Chunk(cancelled, MaxMovesPerCommand) {
		var command catalog.CancelMoves
		for _, w := range some {
			command.Partitions = append(command.Partitions, w.id)
		}
		result := c.ChangeCatalog(command, deadline, core.OnCluster(access.Alter))
		refuseEach(some, result)
		if result.Error == wire.ErrNone {
			s.refuseDecided(some)
		}
	}
	return a
}

// refuseReassignments gives the request and all of its partitions the same error.
func refuseReassignments(a *wire.AlterPartitionReassignmentsResponse, code wire.ErrorCode, why *string) {
	a.ErrorCode, a.ErrorMessage = code, why
	for i := range a.Responses {
		for n := range a.Responses[i].Partitions {
			p := &a.Responses[i].Partitions[n]
			p.ErrorCode, p.ErrorMessage = code, why
		}
	}
}

// reassignment is the requested change of one partition. A later entry for the same partition replaces it.
type reassignment struct {
	id       catalog.PartitionID
	replicas []int32 // none: cancelled
	answers  []*wire.AlterPartitionReassignmentsResponseReassignablePartitionResponse
}

// refuseEach sets the result of a catalog command on each partition.
func refuseEach(some []*reassignment, result catalog.Result) {
	for _, w := range some {
		for _, a := range w.answers {
			a.ErrorCode, a.ErrorMessage = result.Error, core.NullString(result.Message)
		}
	}
}

// refuseDecided rejects the cancellation of reassignments that were decided in the meantime.
func (s *Service) refuseDecided(some []*reassignment) {
	now := s.broker.Store.Catalog()
	for _, w := range some {
		if m, ok := now.Moves.Get(w.id); ok && m.Decided {
			refuseEach([]*reassignment{w}, catalog.Result{Error: wire.ErrNoReassignmentInProgress, Message: noReassignment})
		}
	}
}

// reassigning is the state of one AlterPartitionReassignments request.
type reassigning struct {
	set         *store.Set // nil in unit tests
	image       *catalog.Image
	keepsFactor bool
	wanted      map[catalog.PartitionID]*reassignment // never ranged over
	order       []*reassignment
}

// add validates and records the request for one partition.
func (r *reassigning) add(topic string, p *wire.AlterPartitionReassignmentsRequestReassignablePartition, a *wire.AlterPartitionReassignmentsResponseReassignablePartitionResponse) {
	id, result := r.check(topic, p)
	if result.Error != wire.ErrNone {
		a.ErrorCode, a.ErrorMessage = result.Error, core.NullString(result.Message)
		return
	}
	w := r.wanted[id]
	if w == nil {
		w = &reassignment{id: id}
		r.wanted[id], r.order = w, append(r.order, w)
	}
	w.replicas, w.answers = p.Replicas, append(w.answers, a)
}

// check validates a reassignment or a cancellation, with Kafka's messages.
func (r *reassigning) check(topic string, p *wire.AlterPartitionReassignmentsRequestReassignablePartition) (catalog.PartitionID, catalog.Result) {
	refuse := func(code wire.ErrorCode, format string, args ...any) (catalog.PartitionID, catalog.Result) {
		return catalog.PartitionID{}, catalog.Result{Error: code, Message: fmt.Sprintf(format, args...)}
	}
	t, ok := r.image.Topic(topic)
	if !ok {
		return refuse(wire.ErrUnknownTopicOrPartition, "Unable to find a topic named %s.", topic)
	}
	id := catalog.PartitionID{Topic: t.ID, Index: p.PartitionIndex}
	_, is, ok := r.image.Partition(id)
	if !ok {
		return refuse(wire.ErrUnknownTopicOrPartition, "Unable to find partition %s:%d.", topic, p.PartitionIndex)
	}
	m, moves := r.image.Moves.Get(id)
	if p.Replicas == nil {
		if !moves || m.Decided {
			return refuse(wire.ErrNoReassignmentInProgress, noReassignment)
		}
		return id, catalog.Result{}
	}
	if result := r.image.CheckReplicas(p.Replicas); result.Error != wire.ErrNone {
		return id, result
	}
	if r.set != nil && r.set.Moves.EpochExhausted(r.image, id) {
		return refuse(wire.ErrInvalidReplicaAssignment,
			"The leader epoch of %s:%d is exhausted, so it cannot be reassigned. Copy its records to a new topic.",
			topic, p.PartitionIndex)
	}
	have := len(is.Replicas)
	if moves {
		have = len(m.Replicas)
	}
	if r.keepsFactor && have != len(p.Replicas) {
		return refuse(wire.ErrInvalidReplicationFactor, "The replication factor is changed from %d to %d", have, len(p.Replicas))
	}
	return id, r.image.CheckMoveLimits(catalog.Reassignment{ID: id, Replicas: p.Replicas})
}

// sorted returns the reassignments and the cancellations, each sorted by partition.
func (r *reassigning) sorted() (moves, cancelled []*reassignment) {
	for _, w := range r.order {
		if w.replicas == nil {
			cancelled = append(cancelled, w)
		} else {
			moves = append(moves, w)
		}
	}
	byID := func(a, b *reassignment) int { return a.id.Compare(b.id) }
	slices.SortFunc(moves, byID)
	slices.SortFunc(cancelled, byID)
	return moves, cancelled
}
