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
)

// oldPeer is the peer.Handler of a broker of release 0.6.0, which states no level in its handshake.
type oldPeer struct {
	// refusals has the last reason of each node that has rejected it.
	refusals map[int32]string
}

func (oldPeer) Admit(peer.Hello) error                 { return nil }
func (p oldPeer) Refused(r peer.Refusal)               { p.refusals[r.By.Node] = r.Reason }
func (oldPeer) Receive(int32, peer.Message)            {}
func (oldPeer) Told(int32, uint8, []byte)              {}
func (oldPeer) Dropped(int32, uint64, *raftpb.Message) {}
func (oldPeer) Up(int32, peer.Hello)                   {}
func (oldPeer) Down(int32)                             {}

func (oldPeer) Serve(_ int32, kind uint8, _ []byte) ([]host.Part, func(), error) {
	const levelCall = 7
	if kind != levelCall {
		return nil, nil, errors.New("no active controller")
	}
	return []host.Part{{Bytes: []byte{0, byte(level.Eleven)}}}, nil, nil
}

// A broker that the operator has left running on its old release neither counts for the majority, nor keeps a link with
// the migrated brokers.
func TestMigrationRejectsOldRelease(t *testing.T) {
	err := inMigrationWorld(mustReadArchive(t, "three-level-11"), 1, func(x *migrationWorld) error {
		old := oldPeer{map[int32]string{}}
		x.brokers[2].run(func(h host.Host) error {
			identity, err := datadir.ReadMeta(h.Disk)
			if err != nil {
				return err
			}
			identity.Boots++
			_, err = peer.Start(h, peer.Options{
				Self: identity.Hello(), Listen: "n3:9192", Secret: peerSecret,
				Peers: []peer.Address{{Node: 1, Addr: "n1:9192"}, {Node: 2, Addr: "n2:9192"}},
			}, old)
			return err
		})
		x.start(x.brokers[0], true, 0)
		x.h.Clock.Sleep(15 * time.Second)
		if err := x.brokers[0].unchanged(); err != nil {
			return err
		}
		x.start(x.brokers[1], true, 0)
		if err := x.awaitStart(x.brokers...); err != nil {
			return err
		}
		x.h.Clock.Sleep(5 * time.Second)
		const want = "supports feature levels up to 11 only"
		if !strings.Contains(old.refusals[1], want) || !strings.Contains(old.refusals[2], want) {
			return fmt.Errorf("got the rejections %v, want %q from both brokers", old.refusals, want)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
