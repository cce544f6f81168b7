package store

import (
	"encoding/binary"
	"errors"
	"slices"

	"millrace/net/peer"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/peercall"
)

// A batch ends with the command that reaches one of these limits. They bound how long one request occupies the task of
// the catalog, which also sends the controller's heartbeats.
const (
	maxBatchCommands   = 256
	maxBatchPartitions = 2048
	maxBatchBytes      = 256 << 10
)

// Proposal is a command with the conditions under which it takes effect.
type Proposal struct {
	Command catalog.Command
	// Allowed is nil if the command needs no authorization. Otherwise the command takes effect only if the ACLs are
	// still those that allowed it; if they have changed, Allowed is called again. A denial is catalog.AccessChanged.
	Allowed func(*catalog.Image) bool
	// Limit puts the command under the limits of an image's namespaces. It is nil if those do not apply.
	Limit func(*catalog.Image, catalog.Command) catalog.Command
}

// ChangeAll is Change for many commands, which share their round trips and durable writes. Each has its own entry
// and its own result. They must not depend on each other, because a retry can reorder them. No batch but the first
// starts after the deadline.
func (s *Set) ChangeAll(proposals []Proposal, deadline host.Instant) []catalog.Result {
	results := make([]catalog.Result, 0, len(proposals))
	for len(results) < len(proposals) {
		if len(results) > 0 && (s.host.Clock.Now() >= deadline || s.tasks.StoppedOrFailed()) {
			results = append(results, catalog.Result{
				Error: wire.ErrRequestTimedOut, Message: "the request timed out before this change was proposed",
			})
			continue
		}
		results = append(results, s.changeBatch(s.nextBatch(proposals[len(results):]), deadline)...)
	}
	return results
}

// nextBatch returns a prefix of at least one proposal.
func (s *Set) nextBatch(proposals []Proposal) []Proposal {
	if len(proposals) == 1 {
		return proposals
	}
	image := s.Catalog()
	n, partitions, bytes := 0, 0, 0
	for ; n < min(len(proposals), maxBatchCommands) && partitions < maxBatchPartitions && bytes < maxBatchBytes; n++ {
		partitions += affectedPartitions(image, proposals[n].Command)
		bytes += len(catalog.Encode(proposals[n].Command, image.Level()))
	}
	return proposals[:n]
}

// affectedPartitions estimates the work of applying a command.
func affectedPartitions(image *catalog.Image, c catalog.Command) int {
	switch c := c.(type) {
	case catalog.CreateTopic:
		return max(int(c.Partitions), len(c.Assignments))
	case catalog.CreatePartitions:
		return max(int(c.Count), 0)
	case catalog.SoftDeleteTopic:
		return affectedPartitions(image, c.DeleteTopic)
	case catalog.DeleteTopic:
		if t, ok := image.TopicByID(c.ID); ok {
			return len(t.Partitions)
		}
		if t, ok := image.Topic(c.Name); ok {
			return len(t.Partitions)
		}
	}
	return 0
}

// tryAll proposes each command once, and records the outcomes in the changes.
func (s *Set) tryAll(changes []*change, deadline host.Instant) {
	if len(changes) == 0 {
		return
	}
	if len(changes) == 1 {
		c := changes[0]
		c.result, c.outcome = c.try()
		return
	}
	status := s.catalog.Status()
	if !status.Serving && !s.Alone() {
		s.forwardAll(changes, deadline)
		return
	}
	pending := make([]*shard.Pending, len(changes))
	for i, c := range changes {
		pending[i] = s.catalog.Propose(c.bytes)
	}
	waiting := true
	for i, c := range changes {
		result, ok := pending[i].Try()
		if !ok && waiting { // once a wait has failed, the later entries would only repeat it
			result, ok = c.awaitProposal(pending[i], status.Term)
			waiting = ok
		}
		c.result, c.outcome = localOutcome(result, ok)
	}
}

// forwardAll is tryAll by one call to the active controller.
func (s *Set) forwardAll(changes []*change, deadline host.Instant) {
	commands := make([][]byte, len(changes))
	for i, c := range changes {
		commands[i], c.outcome = c.bytes, failed
	}
	leader := s.Controller()
	if leader < 0 || leader == s.o.Node {
		return
	}
	response, err := s.peers.Call(leader, peercall.ProposeBatch, encodeBatch(commands), min(deadline, s.peers.Deadline(proposalTimeout)))
	if errors.Is(err, peer.ErrNotConnected) || errors.Is(err, peer.ErrBusy) {
		return
	}
	var outcomes [][]byte
	if err == nil {
		defer response.Release()
		outcomes, err = decodeBatch(response.Bytes())
	}
	for i, c := range changes {
		c.outcome = unknown
		if err == nil && len(outcomes) == len(changes) {
			c.result, c.outcome = decodeOutcome(outcomes[i])
		}
	}
}

// serveProposeBatch is servePropose for a batch.
func (h handler) serveProposeBatch(request []byte) ([]byte, error) {
	commands, err := decodeBatch(request)
	if err != nil {
		return nil, err
	}
	outcomes, err := h.set.proposeForwarded(commands)
	return encodeBatch(outcomes), err
}

// proposeForwarded proposes the commands of another node, if this one leads the catalog, and returns their encoded
// outcomes.
func (s *Set) proposeForwarded(commands [][]byte) ([][]byte, error) {
	for _, command := range commands {
		if _, err := catalog.DecodeCommand(command, s.o.Knows); err != nil {
			return nil, err // once committed, an undecodable command would stop every node
		}
	}
	own, ok := s.shards.Load().Get(0)
	if !ok || !own.Status().Serving {
		return slices.Repeat([][]byte{{responseFailed}}, len(commands)), nil
	}
	at := s.Catalog().Level()
	pending := make([]*shard.Pending, len(commands))
	for i, command := range commands {
		pending[i] = own.Propose(slices.Clone(command))
	}
	outcomes, deadline := make([][]byte, len(commands)), s.peers.Deadline(proposalTimeout)
	for i := range pending {
		result, fate := localOutcome(background.AwaitUntil(s.tasks, pending[i], deadline))
		outcomes[i] = encodeOutcome(result, fate, at)
	}
	return outcomes, nil
}

func encodeBatch(items [][]byte) []byte {
	b := binary.AppendUvarint([]byte{peercall.Version}, uint64(len(items)))
	for _, item := range items {
		b = append(binary.AppendUvarint(b, uint64(len(item))), item...)
	}
	return b
}

// decodeBatch is the inverse of encodeBatch. The items point into b.
func decodeBatch(b []byte) ([][]byte, error) {
	f := peercall.FieldsOf(b)
	version, n := f.Byte(), f.Count(1)
	if version != peercall.Version || n > maxBatchCommands {
		return nil, peercall.ErrMalformed
	}
	items := make([][]byte, n)
	for i := range items {
		items[i] = f.Sized()
	}
	return items, f.Done()
}
