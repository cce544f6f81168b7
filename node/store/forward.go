package store

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"millrace/net/peer"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/shard"
)

const (
	// servedFor is how long the catalog's leader waits for the fate of a command of another node.
	servedFor = 5 * time.Second
	// retryAfter is the time between two tries to reach the catalog's leader.
	retryAfter = 50 * time.Millisecond
)

// Change proposes a metadata change to the active controller, and waits until this node's image shows the outcome. An attempt
// that definitely failed is retried. So is one with an unknown outcome if the command is idempotent; success of an earlier
// attempt then counts as success. If the outcome stays unknown, or is not applied locally in time, the error is
// REQUEST_TIMED_OUT. A command above the cluster's feature level fails with UNSUPPORTED_VERSION.
func (s *Set) Change(c catalog.Command, deadline host.Instant) catalog.Result {
	return s.ChangeIf(c, nil, deadline)
}

// ChangeIf is Change for a command that requires authorization. The command takes effect only if the ACLs are still those that
// allowed it; if they have changed, allowed is called again. If it denies the command, the result is catalog.AccessChanged.
func (s *Set) ChangeIf(c catalog.Command, allowed func(*catalog.Image) bool, deadline host.Instant) catalog.Result {
	if refused := s.refuseLevel(c); refused != nil {
		return *refused
	}
	change := change{set: s, command: c, allowed: allowed, deadline: deadline, waiter: s.host.Tasks.NewWaiter()}
	s.changes.Add(change.waiter)
	defer s.changes.Remove(change.waiter)
	if d, ok := c.(catalog.DeleteTopic); ok {
		change.deleted, _ = s.Catalog().TopicByID(d.ID)
	}
	for {
		if !change.encode() {
			return catalog.Result{Error: catalog.AccessChanged}
		}
		result, fate := change.try()
		switch {
		case fate == decided && allowed != nil && result.Error == catalog.AccessChanged:
			if _, ok := change.await(result.Index); ok {
				continue
			}
		case fate == decided:
			return change.finish(result)
		case fate == unknown && !repeatable(c):
			return catalog.Result{Error: wire.ErrRequestTimedOut, Message: "the active controller was lost before it responded"}
		case fate == unknown:
			if err := change.renew(); err != nil {
				return catalog.Result{Error: wire.ErrRequestTimedOut, Message: "the active controller was lost before it responded"}
			}
		}
		if now := s.host.Clock.Now(); now >= deadline || s.over() {
			return catalog.Result{Error: wire.ErrRequestTimedOut, Message: "timed out waiting for the controller"}
		}
		change.waiter.WaitUntil(min(deadline, s.host.Clock.Now().Add(retryAfter)))
	}
}

// outcome is what is known of a try.
type outcome int

const (
	// failed: certainly not decided, and never will be.
	failed outcome = iota
	// unknown: decided, or may be later.
	unknown
	// decided: by the catalog.
	decided
)

// change is one call of Change.
type change struct {
	set      *Set
	command  catalog.Command
	allowed  func(*catalog.Image) bool // nil when nobody has to allow it
	bytes    []byte
	deadline host.Instant
	waiter   host.Waiter
	// repeated says that an earlier try had an unknown outcome; deleted is what a DeleteTopic is to delete, and earlier are
	// the ids that earlier tries of a CreateTopic had.
	repeated bool
	deleted  *catalog.Topic
	earlier  []catalog.ID
}

// encode makes the bytes of the next try. It returns false when access entries do not allow the command.
func (c *change) encode() bool {
	next := c.command
	if c.allowed != nil {
		image := c.set.Catalog()
		if !c.allowed(image) {
			return false
		}
		if image.Level() >= level.Three { // before there are no entries that could change
			next = catalog.Checked{Access: image.Access, Command: next}
		}
	}
	c.bytes = catalog.Encode(next, c.set.Catalog().Level())
	return true
}

// renew prepares another try after one of unknown outcome. A topic gets another id: the one of before may have been made
// and deleted again by somebody else since, and an id must never come back, since files are named by it and may be under
// deletion.
func (c *change) renew() error {
	c.repeated = true
	create, ok := c.command.(catalog.CreateTopic)
	if !ok || create.ID == (catalog.ID{}) {
		return nil
	}
	c.earlier = append(c.earlier, create.ID)
	if _, err := io.ReadFull(c.set.host.Secure, create.ID[:]); err != nil {
		return fmt.Errorf("generate a topic id: %w", err)
	}
	c.command = create
	return nil
}

// repeatable says whether a command that was decided already can be proposed once more without another effect.
func repeatable(c catalog.Command) bool {
	switch c := c.(type) {
	case catalog.Format, catalog.RegisterBroker, catalog.FenceBroker, catalog.UnregisterBroker, catalog.CreateTopic,
		catalog.CreatePartitions, catalog.AllocateProducerIDs, catalog.Raise, catalog.AdmitBroker, catalog.LoseDirectory:
		return true
	case catalog.DeleteTopic:
		return c.ID != catalog.ID{}
	case catalog.SetACLs:
		return len(c.Add) == 0 // somebody may have removed them since
	}
	return false // a config could be set back after somebody else has changed it
}

// try proposes once, here or at the node that leads the catalog.
func (c *change) try() (catalog.Result, outcome) {
	s := c.set
	if status := s.catalog.Status(); status.Serving || s.Alone() {
		result, ok := c.propose(status.Term)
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
	leader := s.Controller()
	if leader < 0 || leader == s.o.Node {
		return catalog.Result{}, failed
	}
	answer, err := s.links.Call(leader, callPropose, c.bytes, min(c.deadline, s.host.Clock.Now().Add(servedFor)))
	switch {
	case errors.Is(err, peer.ErrNotConnected), errors.Is(err, peer.ErrBusy):
		return catalog.Result{}, failed
	case err != nil:
		return catalog.Result{}, unknown
	}
	defer answer.Release()
	return decodeOutcome(answer.Bytes())
}

// propose proposes here and waits for the fate; false says that it is not known. A node that led in a term, and does not any more, may
// never hear it: the state that another leader sends in place of the entries says nothing of a single one. What can be repeated is asked again
// then. For the rest there is nothing better than to wait.
func (c *change) propose(term uint64) (shard.Result, bool) {
	s, pending := c.set, c.set.catalog.Propose(c.bytes)
	for {
		result, ok := awaitUntil(s.tasks, pending, min(c.deadline, s.host.Clock.Now().Add(servedFor)))
		if ok || s.over() || s.host.Clock.Now() >= c.deadline {
			return result, ok
		}
		if is := s.catalog.Status(); repeatable(c.command) && (!is.Serving || is.Term != term) {
			return result, false
		}
	}
}

// finish waits until the outcome can be seen here, and takes what an earlier try did for done.
func (c *change) finish(result catalog.Result) catalog.Result {
	image, ok := c.await(result.Index)
	if !ok {
		return catalog.Result{Error: wire.ErrRequestTimedOut, Message: "the change was committed, but this broker has not applied it yet"}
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

// resolveRetry turns the refusal of a repeated command into success when it was refused because it had been done.
func (c *change) resolveRetry(result catalog.Result, image *catalog.Image) catalog.Result {
	switch command := c.command.(type) {
	case catalog.CreateTopic:
		if t, ok := image.Topic(command.Name); ok && result.Error == wire.ErrTopicAlreadyExists && slices.Contains(c.earlier, t.ID) {
			return catalog.Result{Topic: t, Index: result.Index}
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
		if t, ok := image.Topic(command.Name); ok && result.Error == wire.ErrInvalidPartitions && len(t.Partitions) == int(command.Count) {
			return catalog.Result{Topic: t, Index: result.Index}
		}
	}
	return result
}

// await waits until the image here has an index, which it never will when the node has failed.
func (c *change) await(index uint64) (*catalog.Image, bool) {
	c.set.WatchCatalog(c.waiter)
	defer c.set.UnwatchCatalog(c.waiter)
	c.set.failed.Watch(c.waiter)
	defer c.set.failed.Unwatch(c.waiter) // it lives as long as the node
	var image *catalog.Image
	seen := c.set.until(c.waiter, c.deadline, func() bool {
		image = c.set.Catalog()
		return image.Index >= index
	})
	return image, seen
}

// Answers to callPropose begin with the fate; a catalog.Result follows when it was decided.
const (
	answerFailed  = 0
	answerUnknown = 1
	answerDecided = 2
)

// servePropose proposes a command of another node, if this one leads the catalog.
func (h handler) servePropose(command []byte) ([]byte, error) {
	s := h.set
	if _, err := catalog.DecodeCommand(command, s.o.Knows); err != nil {
		return nil, err // it must not reach the log, where it would stop every node
	}
	shard, ok := s.shards.Load().Get(0)
	if !ok || !shard.Status().Serving {
		return []byte{answerFailed}, nil
	}
	at := s.Catalog().Level()
	result, ok := awaitUntil(s.tasks, shard.Propose(append([]byte(nil), command...)), s.host.Clock.Now().Add(servedFor))
	switch {
	case !ok:
		return []byte{answerUnknown}, nil
	case result.Error == wire.ErrNotLeaderOrFollower:
		return []byte{answerFailed}, nil
	case result.Error != wire.ErrNone:
		return append([]byte{answerDecided}, catalog.EncodeResult(catalog.Result{Error: result.Error, Message: result.Message}, at)...), nil
	}
	return append([]byte{answerDecided}, catalog.EncodeResult(result.Value.(catalog.Result), at)...), nil
}

func decodeOutcome(b []byte) (catalog.Result, outcome) {
	switch {
	case len(b) == 1 && b[0] == answerFailed:
		return catalog.Result{}, failed
	case len(b) > 1 && b[0] == answerDecided:
		if result, err := catalog.DecodeResult(b[1:]); err == nil {
			return result, decided
		}
	}
	return catalog.Result{}, unknown
}

// ReadCatalog returns an image that has everything that was acknowledged before the call.
func (s *Set) ReadCatalog(deadline host.Instant) (*catalog.Image, wire.ErrorCode) {
	for {
		result, ok := awaitUntil(s.tasks, s.catalog.ReadIndex(), min(deadline, s.host.Clock.Now().Add(servedFor)))
		if ok && result.Error == wire.ErrNone {
			return s.Catalog(), wire.ErrNone
		}
		if s.host.Clock.Now() >= deadline || s.over() {
			return nil, wire.ErrRequestTimedOut
		}
		s.host.Clock.Sleep(retryAfter)
	}
}
