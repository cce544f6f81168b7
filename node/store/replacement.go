package store

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/ordered"
	locks "millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/store/internal/peercall"
	"millrace/node/store/internal/rescue"
)

// This file is the cluster's side of an automatic replacement. The active controller decides whether the old directory
// of an empty broker may be declared lost. Everything after that is the same as for `millrace broker replace`.

// waitingLapsesAfter is how long a broker counts as waiting after its last request.
const waitingLapsesAfter = replacementTimeout + 2*askReplacementEvery

const noController = "the cluster has no active controller, so a majority of the voters must return with their data directories"

// WaitingReplacement is a broker with an empty directory whose automatic replacement is not safe yet.
type WaitingReplacement struct {
	Node   int32
	Reason string
}

// waitingBroker is the last refusal of a broker's replacement. registration is the one that it concerned.
type waitingBroker struct {
	reason       string
	registration int64
	at           host.Instant
}

// replacements decides the requests of empty brokers. Any task may call its methods.
type replacements struct {
	set *Set
	// recording serializes the updates of waiting, which has at most one entry for each broker that was ever registered.
	recording locks.Lock
	waiting   *host.Snapshot[ordered.Map[ordered.Int, waitingBroker]]
}

func newReplacements(s *Set) *replacements {
	return &replacements{s, locks.NewLock(s.host.Tasks), host.NewSnapshot(s.host.Tasks, new(ordered.Map[ordered.Int, waitingBroker]))}
}

// WaitingReplacements returns the brokers whose replacement this node has recently postponed, by node id.
func (s *Set) WaitingReplacements() (all []WaitingReplacement) {
	for node, w := range s.replacements.waiting.Peek().All {
		image := s.Catalog()
		b, registered := image.Broker(int32(node))
		unchanged := registered && b.Epoch == w.registration && !image.DeclaredLost(b.Directory)
		if unchanged && s.host.Clock.Now().Sub(w.at) < waitingLapsesAfter {
			all = append(all, WaitingReplacement{b.Node, w.reason})
		}
	}
	return all
}

// serveReplace serves the request of an empty broker, or one that another broker has forwarded.
func (h handler) serveReplace(from int32, request []byte) ([]byte, error) {
	s := h.set
	var q replacementRequest
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, fmt.Errorf("decode replacement request: %w", err)
	}
	directory, err := catalog.ParseID(q.Directory)
	if err != nil {
		return nil, fmt.Errorf("decode replacement request: %w", err)
	}
	self, controller := s.cluster.self.Load(), s.Controller()
	founder, listed := self.Controller(q.Node)
	_, started := s.shards.Load().Get(0)
	var a replacementResponse
	switch {
	case q.Cluster != self.ClusterID:
		a = replacementResponse{stepAskAnother, fmt.Sprintf("broker %d does not belong to cluster %s", self.Node, q.Cluster)}
	case self.Replica == 0 && listed && founder.Directory == directory:
		a.Next = stepStart // it has yet to finish the bootstrap, and there may be no quorum without it
	case !started:
		a = replacementResponse{stepAskAnother, fmt.Sprintf("broker %d is still starting", self.Node)}
	case guest(from) && controller >= 0 && controller != self.Node:
		if a, err = callJSON[replacementResponse](s.peers, controller, peercall.Replace, request, s.peers.Deadline(replacementTimeout)); err != nil {
			a = replacementResponse{stepAskAnother, fmt.Sprintf("the active controller does not respond: %v", err)}
		}
	default:
		a = s.replacements.decide(&q, directory)
		s.replacements.record(q.Node, a.Reason)
	}
	return json.Marshal(a)
}

// record keeps the reason for which a registered broker waits, for the cluster's health. "" ends the wait.
func (r *replacements) record(node int32, reason string) {
	b, registered := r.set.Catalog().Broker(node)
	r.recording.Do(func() {
		waiting := r.waiting.Load().Delete(ordered.Int(node))
		if registered && reason != "" {
			waiting = waiting.Set(ordered.Int(node), waitingBroker{reason, b.Epoch, r.set.host.Clock.Now()})
		}
		r.waiting.Store(&waiting)
	})
}

// decide returns the next step of an empty broker, and declares its old directory lost if that is safe.
func (r *replacements) decide(q *replacementRequest, directory catalog.ID) replacementResponse {
	s := r.set
	if s.Controller() < 0 {
		return replacementResponse{stepAskAnother, noController}
	}
	image, code := s.ReadCatalog(s.peers.Deadline(proposalTimeout))
	if code != wire.ErrNone {
		return replacementResponse{stepAskAnother, noController}
	}
	old, registered := image.Broker(q.Node)
	if !registered || old.Directory == directory || image.DeclaredLost(old.Directory) {
		if recovery.HasLostDirectory(image, q.Node) {
			return replacementResponse{Next: stepJoin}
		}
		return replacementResponse{Next: stepStart}
	}
	if obstacle := r.replace(image, old, q, directory); obstacle != "" {
		return replacementResponse{stepWait, obstacle}
	}
	s.host.Log.Warn("declared a data directory lost, because its broker has started on an empty volume",
		"broker", old.Node, "directory", old.Directory.String())
	return replacementResponse{Next: stepJoin}
}

// replace declares the directory of old lost, or returns the obstacle. image must be current.
func (r *replacements) replace(image *catalog.Image, old *catalog.Broker, q *replacementRequest, directory catalog.ID) string {
	s, delay := r.set, time.Duration(q.DelayMs)*time.Millisecond
	if q.Obstacle != "" {
		return q.Obstacle
	}
	if refused := s.refuseLevel(catalog.ReplaceDirectory{}); refused != nil {
		return refused.Message
	}
	// Giving up the old directory is pointless if the new one could not join.
	if refusal := s.joinRefusal(image, &q.joinRequest, directory); refusal != "" {
		return refusal
	}
	if obstacle := r.checkUnreachable(old, delay); obstacle != "" {
		return obstacle
	}
	if other, found := r.otherReplacement(image, old.Node); found {
		return fmt.Sprintf("broker %d is being replaced, and is not in sync yet", other)
	}
	if obstacle := r.checkRedundancy(image, old); obstacle != "" {
		return obstacle
	}
	// The confirmations took time. They still hold if neither the brokers nor the placement have changed, and the command
	// fails if anything changes after this image. Its unknown outcome is resolved by the broker's next request.
	now := s.Catalog()
	if now.Brokers != image.Brokers || now.Gone != image.Gone || now.Shards != image.Shards || now.Moves != image.Moves {
		return "the cluster metadata has changed during the check"
	}
	if obstacle := r.checkUnreachable(old, delay); obstacle != "" {
		return obstacle
	}
	command := catalog.ReplaceDirectory{Node: old.Node, Directory: old.Directory, Checked: now.Index}
	if result := s.Change(command, s.peers.Deadline(proposalTimeout)); !succeeded(result) {
		return fmt.Sprintf("%v: %s", result.Error, result.Message)
	}
	return ""
}

// checkUnreachable returns an obstacle unless this node, as the active controller, has had neither a heartbeat from a
// broker nor a link with it for the delay. A new controller has not observed the time before its election.
func (r *replacements) checkUnreachable(old *catalog.Broker, delay time.Duration) string {
	s := r.set
	view := s.cluster.view.Load()
	if _, linked := view.alive.Get(ordered.Int(old.Node)); linked || old.Node == s.o.Node {
		return stillReachable(old.Node)
	}
	session, expired := s.expiredSession(old.Node)
	if !expired || session.epoch != old.Epoch || !old.Fenced {
		return fmt.Sprintf("the old data directory must be unreachable for %v", max(delay, s.o.SessionTimeout))
	}
	disconnected, _ := view.unreachableSince.Get(ordered.Int(old.Node))
	if elapsed := s.host.Clock.Now().Sub(max(session.renewedAt, disconnected)); elapsed < delay {
		return fmt.Sprintf("the old data directory must be unreachable for %v, of which %v have passed", delay, elapsed.Truncate(time.Second))
	}
	return ""
}

func stillReachable(node int32) string {
	return fmt.Sprintf("another process runs as broker %d, with its registered data directory", node)
}

// otherReplacement returns a broker other than node that is being replaced, automatically or by an operator.
func (r *replacements) otherReplacement(image *catalog.Image, node int32) (other int32, found bool) {
	if image.Document(catalog.Replacing, &other) != 0 && other != node {
		return other, true
	}
	pending := slices.DeleteFunc(r.withLostReplicas(image), func(n int32) bool { return n == node })
	if len(pending) == 0 {
		return 0, false
	}
	return pending[0], true
}

// withLostReplicas returns the registered brokers whose lost directory is still a replica of the catalog or of a
// partition. A partition without any other replica does not count, because it is never restored.
func (r *replacements) withLostReplicas(image *catalog.Image) (nodes []int32) {
	add := func(node int32, directory catalog.ID) {
		if _, registered := image.Broker(node); registered && image.DeclaredLost(directory) && !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	for _, m := range r.set.catalog.Members() {
		add(m.Node, m.Directory)
	}
	for _, owner := range recovery.OwningShards(image, func(*catalog.Shard) bool { return true }) {
		if slices.ContainsFunc(owner.Members, func(m catalog.Member) bool { return !image.DeclaredLost(m.Directory) }) {
			for _, m := range owner.Members {
				add(m.Node, m.Directory)
			}
		}
	}
	return nodes
}

// follow is the task that, on the active controller, removes catalog.Replacing once its broker is in sync.
func (r *replacements) follow(w host.Waiter) {
	s := r.set
	s.WatchCatalog(w)
	for !s.tasks.Stopped() {
		image := s.Catalog()
		var node int32
		version := image.Document(catalog.Replacing, &node)
		if version == 0 {
			w.Wait()
			continue
		}
		if s.catalog.Status().Serving && r.finished(image, node) {
			done := catalog.SetDocument{Key: catalog.Replacing, Version: version}
			if succeeded(s.Change(done, s.peers.Deadline(proposalTimeout))) {
				s.host.Log.Info("automatic replacement finished", "broker", node)
			}
		}
		s.host.Clock.Sleep(rescue.RenewEvery)
	}
}

// finished reports whether a replaced broker has all its replicas again, or was removed from the cluster. The end of its
// reassignments does not prove that: they need only a majority.
func (r *replacements) finished(image *catalog.Image, node int32) bool {
	b, registered := image.Broker(node)
	if !registered {
		return true
	}
	if b.Fenced || slices.Contains(r.withLostReplicas(image), node) {
		return false
	}
	own := r.confirmations([]int32{node}, node)[node]
	lacks := func(owner recovery.OwningShard) bool { return !own.has(owner.ID, b.Directory) }
	return own.has(0, b.Directory) && !slices.ContainsFunc(recovery.ShardsOn(image, b), lacks)
}
