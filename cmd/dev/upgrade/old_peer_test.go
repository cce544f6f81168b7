package main

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/internal/base/level"
	"millrace/net/peer"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/sim"
)

// oldPeer is a broker of an older release, as far as its peer links show.
type oldPeer struct {
	// knows and waits are Hello.Knows and Hello.AwaitsMigration.
	knows level.Level
	waits bool
	// at is the level of its cluster.
	at level.Level
	// refusals has the last reason of each node that has rejected it.
	refusals map[int32]string
}

func (*oldPeer) Admit(peer.Hello) error                 { return nil }
func (p *oldPeer) Refused(r peer.Refusal)               { p.refusals[r.By.Node] = r.Reason }
func (*oldPeer) Receive(int32, peer.Message)            {}
func (*oldPeer) Told(int32, uint8, []byte)              {}
func (*oldPeer) Dropped(int32, uint64, *raftpb.Message) {}
func (*oldPeer) Up(int32, peer.Hello)                   {}
func (*oldPeer) Down(int32)                             {}

func (p *oldPeer) Serve(_ int32, kind uint8, _ []byte) ([]host.Part, func(), error) {
	const joinCall = 8
	if kind != joinCall {
		return nil, nil, errors.New("no active controller")
	}
	return []host.Part{{Bytes: fmt.Appendf(nil, `{"level":%d}`, p.at)}}, nil, nil
}

// runOn starts the peer on the third broker's directory.
func (p *oldPeer) runOn(x *migrationWorld) {
	p.refusals = map[int32]string{}
	x.brokers[2].run(func(h host.Host) error {
		identity, err := datadir.ReadMeta(h.Disk)
		if err != nil {
			return err
		}
		identity.Boots++
		self := identity.Hello()
		self.Knows, self.AwaitsMigration = uint8(p.knows), p.waits
		_, err = peer.Start(h, peer.Options{
			Self: self, Listen: "n3:9192", Secret: peerSecret,
			Peers: []peer.Address{{Node: 1, Addr: "n1:9192"}, {Node: 2, Addr: "n2:9192"}},
		}, p)
		return err
	})
}

// One broker with --migrate must not raise a cluster that the last release runs, or migrates to, at its lower level.
func TestLastReleasePermitsOnlyAtItsOwnLevel(t *testing.T) {
	for name, c := range map[string]struct {
		old  oldPeer
		want level.Level
	}{
		"running at level 12":  {oldPeer{knows: level.Thirteen, at: level.Twelve}, level.Twelve},
		"awaiting a migration": {oldPeer{knows: level.Thirteen, waits: true}, level.Twelve},
		"running at level 13":  {oldPeer{knows: level.Thirteen, at: level.Thirteen}, level.Thirteen},
		"that states no level": {oldPeer{at: level.Twelve}, level.Twelve},
	} {
		err := inMigrationWorld(mustReadArchive(t, "three-level-12"), 1, func(x *migrationWorld) error {
			c.old.runOn(x)
			b := x.brokers[0]
			x.start(b, true, 0)
			x.h.Clock.Sleep(time.Minute)
			if got := b.recordedLevel(); got != c.want {
				return fmt.Errorf("got level %d in the meta file, want %d", got, c.want)
			}
			if c.want == level.Twelve {
				return b.unchanged()
			}
			return nil
		})
		if err != nil {
			t.Errorf("beside a peer %s: %v", name, err)
		}
	}
}

const oldReleaseRefusal = "node 3 runs a release before " + level.OldestRelease

// A broker that the operator has left running on its old release gets no link with the migrated brokers.
func TestMigrationRejectsOldRelease(t *testing.T) {
	for _, knows := range []level.Level{0, level.Twelve} {
		err := inMigrationWorld(mustReadArchive(t, "three-level-12"), 1, func(x *migrationWorld) error {
			old := oldPeer{knows: knows, at: level.Twelve}
			old.runOn(x)
			x.start(x.brokers[0], true, 0)
			x.start(x.brokers[1], true, 0)
			if err := x.awaitStart(x.brokers...); err != nil {
				return err
			}
			x.h.Clock.Sleep(5 * time.Second)
			for node := range int32(2) {
				if got := old.refusals[node+1]; !strings.Contains(got, oldReleaseRefusal) {
					return fmt.Errorf("got the rejection %q from broker %d, want %q", got, node+1, oldReleaseRefusal)
				}
			}
			return nil
		})
		if err != nil {
			t.Errorf("stating level %d: %v", knows, err)
		}
	}
}

func TestEmptyBrokerRefusesOldRelease(t *testing.T) {
	err := inMigrationWorld(mustReadArchive(t, "three-level-12"), 1, func(x *migrationWorld) error {
		new(oldPeer).runOn(x)
		b := x.brokers[0]
		b.ReplaceDisk()
		x.start(b, false, 0)
		if err := x.awaitStart(b); !strings.Contains(fmt.Sprint(err), oldReleaseRefusal) {
			return fmt.Errorf("got %v, want %q", err, oldReleaseRefusal)
		}
		b.Crash(sim.Kill)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
