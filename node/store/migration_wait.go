package store

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/level"
	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/peercall"
)

// This file has the first step of a migration (decision 125): a node with Options.Migrate waits until it may raise its
// meta file to level.Oldest. It writes nothing meanwhile, so that the old release can still take the directory back.
//
// It therefore does not count its start either, and must not show its own identity to a peer: that would later take the
// directory for a copy. It dials as a guest, and answers under a random directory id.

// askOldReleaseEvery is how often a waiting node asks a peer of the previous release for the cluster's level. Each
// request adds an entry to that cluster's catalog.
const askOldReleaseEvery = 5 * time.Second

// reportMigrationWaitAfter is when a waiting node first says what it waits for. Brokers that start together need less.
const reportMigrationWaitAfter = 3 * time.Second

// migrationWait is the state of a node that waits for permission to migrate.
type migrationWait struct {
	set      *Set
	identity datadir.Identity
	// voters are the nodes of the controller quorum, as far as the data directory knows.
	voters []int32
	// address is this node's advertised peer address.
	address string
	guest   *guestLinks
	// hellos receives the authenticated handshakes of members. latest has the last one of each node.
	hellos *host.Queue[peer.Hello]
	latest map[int32]peer.Hello
	// askOldAt is the earliest time of the next request to the previous release.
	askOldAt host.Instant
	// refused is the reason for which that release has refused the last such request, or "".
	refused string
	// reported is set once Options.Blocked has a reason.
	reported bool
}

// awaitMigration is datadir.Options.AwaitMigration. It returns once a majority of the voters waits too, another broker
// of this release has stopped waiting, or the catalog is at level.Oldest.
func (s *Set) awaitMigration(identity datadir.Identity) error {
	image, voters, err := surveyQuorum(s.host, &identity)
	if err != nil {
		return fmt.Errorf("read the cluster metadata for the migration: %w", err)
	}
	// The node may have stopped after it had logged a raise, and before it could record that in its meta file.
	if image.Level() >= level.Oldest || slices.Equal(voters, []int32{identity.Node}) {
		return nil
	}
	w := s.host.Tasks.NewWaiter()
	x := &migrationWait{
		set: s, identity: identity, voters: voters,
		hellos: host.NewQueue[peer.Hello](s.host.Tasks, 1, w), latest: map[int32]peer.Hello{},
	}
	closeLinks, err := x.connect(image)
	if err != nil {
		return fmt.Errorf("listen for peers: %w", err)
	}
	defer closeLinks()
	return x.wait(w)
}

// surveyQuorum returns the newest catalog image in a data directory, and the voters.
func surveyQuorum(h host.Host, identity *datadir.Identity) (*catalog.Image, []int32, error) {
	own, err := datadir.SurveyCatalog(h)
	if err != nil || len(own.State) == 0 { // the replica has never started
		return catalog.Empty(), identity.Nodes(), err
	}
	log, err := shard.ReadSurvivor(own)
	if err != nil {
		return nil, nil, err
	}
	_, image, err := (&datadir.Stopped{Catalog: own}).Metadata(log.Commands)
	if err != nil {
		return nil, nil, err
	}
	members, err := shard.LoggedVoters(own)
	var voters []int32
	for _, m := range members {
		if m.Node < 0 { // older single-node releases did not record a member's node
			m.Node = identity.Node
		}
		voters = append(voters, m.Node)
	}
	return image, voters, err
}

// connect listens at this node's peer address, and dials the other brokers as a guest.
func (x *migrationWait) connect(image *catalog.Image) (closeLinks func(), err error) {
	s := x.set
	random, err := datadir.NewID(s.host)
	if err != nil {
		return nil, err
	}
	standIn := datadir.Identity{
		ClusterID: x.identity.ClusterID, Node: x.identity.Node, Directory: random, Incarnation: random, Boots: 1,
	}
	self := standIn.Hello()
	self.Knows, self.AwaitsMigration = uint8(s.o.Knows), true
	listening, address, err := s.o.listenForPeers(s.host, peer.Options{Self: self},
		lastPeerAddress(&x.identity, image), waitingHandler{newJoinHandler(s.host.Tasks, ""), x})
	if err != nil {
		return nil, err
	}
	x.address = address
	others := slices.DeleteFunc(recordedPeers(&s.o, &x.identity, image), func(p peer.Address) bool {
		return p.Node == s.o.Node
	})
	x.guest, err = dialAsGuest(s.host, &standIn, &JoinOptions{
		ClusterID: x.identity.ClusterID, Secret: s.o.Secret, Transport: s.o.PeerTransport,
		Transition: s.o.PeerTransition, admitted: x.noteHello,
	}, others)
	if err != nil {
		listening.Close()
		return nil, err
	}
	return func() {
		x.guest.links.Close()
		listening.Close()
	}, nil
}

// noteHello passes the handshake of a member to the waiting task. Any task may call it.
func (x *migrationWait) noteHello(hello peer.Hello) {
	if hello.Cluster == x.identity.ClusterID && !guest(hello.Node) {
		x.hellos.Post(hello)
	}
}

// waitingHandler is the peer.Handler of a waiting node's listener. Like a guest's, it serves nothing.
type waitingHandler struct {
	*joinHandler
	wait *migrationWait
}

// Admit implements peer.Handler. It admits only guests. A member that is rejected records nothing about this node.
func (h waitingHandler) Admit(hello peer.Hello) error {
	if guest(hello.Node) {
		return nil
	}
	h.wait.noteHello(hello) // this node may lack that member's address
	return peer.RefusedForNow.Errorf("node %d was started with --migrate, and waits for the other voters",
		h.wait.identity.Node)
}

// Refused implements peer.Handler.
func (waitingHandler) Refused(peer.Refusal) {}

// wait returns when the migration may begin, or the start is cancelled.
func (x *migrationWait) wait(w host.Waiter) error {
	s := x.set
	if s.o.Cancel != nil {
		s.o.Cancel.Watch(w)
		defer s.o.Cancel.Unwatch(w)
	}
	remind := s.host.Clock.Now().Add(reportMigrationWaitAfter)
	for !x.permitted() {
		if s.cancelled() {
			return background.ErrStopped
		}
		now := s.host.Clock.Now()
		rejection, _ := x.guest.verdict(now)
		if now >= remind {
			remind = now.Add(remindEvery)
			x.report(cmp.Or(rejection, x.refused))
		}
		w.WaitUntil(now.Add(askEvery))
	}
	if x.reported {
		s.o.Blocked("")
	}
	return nil
}

// permitted reports whether this node may raise its meta file.
func (x *migrationWait) permitted() bool {
	hellos, _ := x.hellos.Drain(nil)
	for _, hello := range hellos {
		if migratesToOldest(hello) && !hello.AwaitsMigration {
			// This release runs no member below level.Oldest, so that one had permission, or needed none.
			return true
		}
		x.latest[hello.Node] = hello
	}
	x.guest.dialled(x.set.host.Clock.Now())
	return len(x.missingVoters()) < (len(x.voters)+1)/2 || x.oldReleaseHasRaised()
}

// migratesToOldest reports whether a peer's release runs only from level.Oldest on, like this one. The previous release
// also runs below that level, and its migration ends there, so neither its running nor its waiting permits anything.
func migratesToOldest(hello peer.Hello) bool { return level.Level(hello.Knows) > level.Oldest }

// missingVoters returns the voters that are not known to be waiting now.
func (x *migrationWait) missingVoters() []int32 {
	connected := x.guest.links.Dialled()
	return slices.DeleteFunc(slices.Clone(x.voters), func(node int32) bool {
		hello := x.latest[node]
		waits := migratesToOldest(hello) && hello.AwaitsMigration && slices.Contains(connected, node)
		return node == x.identity.Node || waits
	})
}

// oldReleaseHasRaised asks a connected peer of the previous release whether the catalog is at level.Oldest. Such a peer
// tells a guest the level only in the response to a join request, which for a registered directory changes no
// membership.
func (x *migrationWait) oldReleaseHasRaised() bool {
	s := x.set
	if s.host.Clock.Now() < x.askOldAt {
		return false
	}
	o := JoinOptions{Knows: s.o.Knows}
	request, err := json.Marshal(o.request(x.identity.Node, x.identity.Directory, x.address))
	if err != nil {
		return false
	}
	for _, node := range x.guest.links.Dialled() {
		hello := x.latest[node]
		if level.Level(hello.Knows) != level.Oldest || hello.AwaitsMigration || s.cancelled() {
			continue
		}
		a, err := callJSON[joinResponse](x.guest.links, node, peercall.Admit, request,
			s.host.Clock.Now().Add(2*proposalTimeout))
		if errors.Is(err, peer.ErrNotConnected) {
			continue
		}
		x.askOldAt = s.host.Clock.Now().Add(askOldReleaseEvery)
		if err == nil {
			x.refused = a.Refused
			return a.Level >= level.Oldest
		}
	}
	return false
}

// report says what the node waits for. rejection is the reason for which a peer rejects it, or "".
func (x *migrationWait) report(rejection string) {
	s, missing := x.set, catalog.ListNodes(x.missingVoters())
	s.host.Log.Warn("still waiting to migrate the data directory, which is unchanged: "+
		"stop all brokers, and start them with --migrate",
		"voters", catalog.ListNodes(x.voters), "missing", missing, "rejection", rejection)
	if s.o.Blocked != nil {
		x.reported = true
		s.o.Blocked(fmt.Sprintf("the migration waits until a majority of the voters (%s) runs with --migrate; missing: %s",
			catalog.ListNodes(x.voters), missing))
	}
}
