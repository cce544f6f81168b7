package store

import (
	"errors"
	"slices"
	"time"

	"millrace/internal/base/level"
	"millrace/net/peer"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/peercall"
	"millrace/node/store/internal/readindex"
)

const (
	// proposalTimeout limits one wait for the outcome of a catalog command or read index.
	proposalTimeout = 5 * time.Second
	// retryAfter is the pause between two attempts to reach the active controller or another leader.
	retryAfter = 50 * time.Millisecond
)

// Change proposes a metadata change to the active controller, and waits until this node's image shows the outcome. An
// attempt that definitely failed is retried. So is one with an unknown outcome if the command is idempotent; success of
// an earlier attempt then counts as success. If the outcome stays unknown, or is not applied locally in time, the error
// is REQUEST_TIMED_OUT. A command above the cluster's feature level fails with UNSUPPORTED_VERSION.
//
// A CreateTopic takes effect at most once: see change.nextCreation.
func (s *Set) Change(c catalog.Command, deadline host.Instant) catalog.Result {
	return s.changeBatch([]Proposal{{Command: c}}, deadline)[0]
}

// changeBatch proposes commands together, and retries together those that have no result yet.
func (s *Set) changeBatch(proposals []Proposal, deadline host.Instant) []catalog.Result {
	changes := make([]*change, len(proposals))
	var open []*change
	waiter := s.host.Tasks.NewWaiter()
	for i, p := range proposals {
		c := &change{set: s, command: p.Command, allowed: p.Allowed, limit: p.Limit, deadline: deadline, waiter: waiter}
		changes[i] = c
		if refused := s.refuseLevel(p.Command); refused != nil {
			c.result = *refused
			continue
		}
		if refused := s.space.RefuseInodes(p.Command, s.o.Node, s.Catalog); refused != nil {
			c.result = *refused
			continue
		}
		if d, ok := p.Command.(catalog.DeleteTopic); ok {
			c.deleted, _ = s.Catalog().TopicByID(d.ID)
		}
		open = append(open, c)
	}
	s.changes.Add(waiter)
	defer s.changes.Remove(waiter)
	for len(open) > 0 {
		open = slices.DeleteFunc(open, func(c *change) bool { return !c.encode() })
		s.tryAll(open, deadline)
		open = slices.DeleteFunc(open, (*change).settle)
		if !slices.ContainsFunc(open, func(c *change) bool { return c.outcome != decided }) {
			continue // any that remain only need to be encoded for a newer image
		}
		if now := s.host.Clock.Now(); now >= deadline || s.tasks.StoppedOrFailed() {
			break
		}
		waiter.WaitUntil(min(deadline, s.host.Clock.Now().Add(retryAfter)))
	}
	for _, c := range open {
		c.result = catalog.Result{Error: wire.ErrRequestTimedOut, Message: "timed out waiting for the controller"}
	}
	results := make([]catalog.Result, len(changes))
	for i, c := range changes {
		results[i] = c.result
	}
	return results
}

// controllerLost is the result of a command that may or may not take effect.
var controllerLost = catalog.Result{
	Error: wire.ErrRequestTimedOut, Message: "the active controller was lost before it responded",
}

// settle handles the outcome of an attempt, and reports whether c.result is final.
func (c *change) settle() bool {
	switch {
	case c.outcome == decided && c.usedStaleImage():
		if _, ok := c.await(c.result.Index); !ok {
			c.outcome = failed
		}
	case c.outcome == decided:
		c.result = c.finish(c.result)
		return true
	case c.outcome == unknown && idempotent(c.command):
		c.repeated = true
	case c.outcome == unknown:
		c.result = controllerLost
		return true
	}
	return false
}

// usedStaleImage reports whether the last attempt was rejected only because it was encoded for an outdated image.
func (c *change) usedStaleImage() bool {
	switch c.result.Error {
	case catalog.AccessChanged:
		return c.allowed != nil
	case catalog.Conflict:
		return c.creation != nil && !c.repeated
	}
	return false
}

// outcome is what is known about one attempt to propose a command.
type outcome int

const (
	// failed means that the command was not committed and never will be.
	failed outcome = iota
	// unknown means that the command may have been committed, or may be later.
	unknown
	// decided means that the command was accepted or rejected, and its result is known.
	decided
)

// change is the state of one command, across its attempts.
type change struct {
	set      *Set
	command  catalog.Command
	allowed  func(*catalog.Image) bool // nil if the command needs no authorization
	limit    func(*catalog.Image, catalog.Command) catalog.Command
	bytes    []byte
	deadline host.Instant
	waiter   host.Waiter
	// outcome and result are those of the last attempt.
	outcome outcome
	result  catalog.Result
	// repeated is set if an earlier attempt had an unknown outcome. deleted is the topic that a DeleteTopic names.
	repeated bool
	deleted  *catalog.Topic
	// creation is the form in which a CreateTopic is proposed.
	creation *catalog.CreateTopicOnce
}

// encode serializes the command for the next attempt. If the current ACLs deny it, it sets the final result and
// returns false.
func (c *change) encode() bool {
	next := c.command
	if create, ok := next.(catalog.CreateTopic); ok {
		next = c.nextCreation(create)
	}
	if c.limit != nil {
		next = c.limit(c.set.Catalog(), next)
	}
	if c.allowed != nil {
		image := c.set.Catalog()
		if !c.allowed(image) {
			c.result = catalog.Result{Error: catalog.AccessChanged}
			return false
		}
		next = catalog.Checked{Access: image.Access, Command: next}
	}
	c.bytes = catalog.Encode(next, c.set.Catalog().Level())
	return true
}

// nextCreation returns the command for the next attempt to create a topic. An attempt with an unknown outcome may have
// created a topic that a client has since deleted, so its retry must not create the topic again.
func (c *change) nextCreation(create catalog.CreateTopic) catalog.Command {
	if !c.repeated {
		c.creation = &catalog.CreateTopicOnce{
			CreateTopic: create, LastDeletion: c.set.Catalog().LastDeletion(create.Name),
		}
	}
	return *c.creation
}

// idempotent reports whether a command that may already have been applied can safely be proposed again.
func idempotent(c catalog.Command) bool {
	switch c := c.(type) {
	case catalog.Format, catalog.RegisterBroker, catalog.FenceBroker, catalog.UnregisterBroker, catalog.CreateTopic,
		catalog.CreatePartitions, catalog.AllocateProducerIDs, catalog.Raise, catalog.AdmitBroker, catalog.LoseDirectory:
		return true
	case catalog.DeleteTopic:
		return c.ID != catalog.ID{}
	case catalog.SetACLs:
		return len(c.Add) == 0 // a retry could restore ACLs that another client has removed since
	}
	return false // for example, a retry could undo another client's config change
}

// try proposes the command once: locally on the active controller, and otherwise by a call to it.
func (c *change) try() (catalog.Result, outcome) {
	s := c.set
	if status := s.catalog.Status(); status.Serving || s.Alone() {
		return localOutcome(c.awaitProposal(s.catalog.Propose(c.bytes), status.Term))
	}
	leader := s.Controller()
	if leader < 0 || leader == s.o.Node {
		return catalog.Result{}, failed
	}
	response, err := s.peers.Call(leader, peercall.Propose, c.bytes, min(c.deadline, s.peers.Deadline(proposalTimeout)))
	switch {
	case errors.Is(err, peer.ErrNotConnected), errors.Is(err, peer.ErrBusy):
		return catalog.Result{}, failed
	case err != nil:
		return catalog.Result{}, unknown
	}
	defer response.Release()
	return decodeOutcome(response.Bytes())
}

// localOutcome interprets the response of the local catalog replica. ok is false if there was none.
func localOutcome(result shard.Result, ok bool) (catalog.Result, outcome) {
	switch {
	case !ok:
		return catalog.Result{}, unknown
	case result.Error == wire.ErrNotLeaderOrFollower:
		return catalog.Result{}, failed
	case result.Error != wire.ErrNone:
		return catalog.Result{Error: result.Error, Message: result.Message}, decided
	}
	return result.Value.(catalog.Result), decided
}

// awaitProposal waits for a proposal to the local catalog replica, which leads in term. It returns false if the outcome
// is unknown.
//
// A deposed leader may never learn the outcome, because its successor may send a snapshot instead of the entries. So it
// stops waiting for an idempotent command, which can be retried. For other commands it waits until the deadline.
func (c *change) awaitProposal(pending *shard.Pending, term uint64) (shard.Result, bool) {
	s := c.set
	for {
		result, ok := background.AwaitUntil(s.tasks, pending, min(c.deadline, s.peers.Deadline(proposalTimeout)))
		if ok || s.tasks.StoppedOrFailed() || s.host.Clock.Now() >= c.deadline {
			return result, ok
		}
		if status := s.catalog.Status(); idempotent(c.command) && (!status.Serving || status.Term != term) {
			return result, false
		}
	}
}

// finish waits until the local image includes the command, and returns the result. Success of an earlier attempt counts
// as success.
func (c *change) finish(result catalog.Result) catalog.Result {
	image, ok := c.await(result.Index)
	if !ok {
		return catalog.Result{
			Error: wire.ErrRequestTimedOut, Message: "the change was committed, but this broker has not applied it yet",
		}
	}
	if c.repeated && result.Error != wire.ErrNone {
		result = c.resolveRetry(result, image)
	}
	if result.Topic != nil {
		if t, ok := image.TopicByID(result.Topic.ID); ok {
			result.Topic = t
		}
	}
	return result
}

// resolveRetry interprets the rejection of a retry, which is a success if it shows that an earlier attempt took effect.
func (c *change) resolveRetry(result catalog.Result, image *catalog.Image) catalog.Result {
	switch command := c.command.(type) {
	case catalog.CreateTopic:
		if result.Error == catalog.Conflict {
			return controllerLost // an earlier attempt may have created a topic that is deleted by now
		}
	case catalog.DeleteTopic:
		if result.Error == wire.ErrUnknownTopicId && c.deleted != nil {
			return catalog.Result{Topic: c.deleted, Index: result.Index}
		}
	case catalog.UnregisterBroker:
		if result.Error == wire.ErrBrokerIdNotRegistered {
			return catalog.Result{Index: result.Index}
		}
	case catalog.CreatePartitions:
		t, ok := image.Topic(command.Name)
		if ok && result.Error == wire.ErrInvalidPartitions && len(t.Partitions) == int(command.Count) {
			return catalog.Result{Topic: t, Index: result.Index}
		}
	}
	return result
}

// await waits until the local image has Index >= index. It returns false at the deadline, or if the node fails or
// stops.
func (c *change) await(index uint64) (*catalog.Image, bool) {
	c.set.WatchCatalog(c.waiter)
	defer c.set.UnwatchCatalog(c.waiter)
	c.set.tasks.Failed().Watch(c.waiter)
	defer c.set.tasks.Failed().Unwatch(c.waiter) // the future outlives this call, and would leak the waiter
	var image *catalog.Image
	seen := c.set.tasks.Until(c.waiter, c.deadline, func() bool {
		image = c.set.Catalog()
		return image.Index >= index
	})
	return image, seen
}

// The first byte of a response to peercall.Propose. A catalog.Result follows responseDecided.
const (
	responseFailed  = 0
	responseUnknown = 1
	responseDecided = 2
)

// servePropose proposes a command of another node, if this one leads the catalog.
func (h handler) servePropose(command []byte) ([]byte, error) {
	outcomes, err := h.set.proposeForwarded([][]byte{command})
	if err != nil {
		return nil, err
	}
	return outcomes[0], nil
}

func encodeOutcome(result catalog.Result, fate outcome, at level.Level) []byte {
	switch fate {
	case failed:
		return []byte{responseFailed}
	case unknown:
		return []byte{responseUnknown}
	}
	return append([]byte{responseDecided}, catalog.EncodeResult(result, at)...)
}

func decodeOutcome(b []byte) (catalog.Result, outcome) {
	switch {
	case len(b) == 1 && b[0] == responseFailed:
		return catalog.Result{}, failed
	case len(b) > 1 && b[0] == responseDecided:
		if result, err := catalog.DecodeResult(b[1:]); err == nil {
			return result, decided
		}
	}
	return catalog.Result{}, unknown
}

// ReadCatalog returns an image that has everything that was acknowledged before the call.
func (s *Set) ReadCatalog(deadline host.Instant) (*catalog.Image, wire.ErrorCode) {
	if !readindex.Await(s.catalog, s.host, s.tasks, deadline) {
		return nil, wire.ErrRequestTimedOut
	}
	return s.Catalog(), wire.ErrNone
}
