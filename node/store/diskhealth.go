package store

import (
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store/internal/diskhealth"
)

type (
	// DiskCondition is a broker's verdict on its own disk and metadata.
	DiskCondition = diskhealth.Condition
	// DiskState is the state of the local disk at the last sample.
	DiskState = diskhealth.State
	// VolumeActivity describes the pending operations of one volume.
	VolumeActivity = diskhealth.VolumeActivity
)

// Disk returns the state of the local disk. It neither accesses the disk nor yields.
func (s *Set) Disk() *DiskState { return s.disk.State() }

// DiskUsage is host.Disk.Usage for diagnosis. While the disk hangs it returns the last known result.
func (s *Set) DiskUsage() (host.Usage, error) {
	if state := s.Disk(); state.Stalled || state.UsageHangs {
		return *s.space.Usage.Load(), nil
	}
	return s.host.Disk.Usage()
}

// diskOf returns a broker's last known condition, which is the zero value if it is not connected.
func (s *Set) diskOf(node int32) DiskCondition {
	if node == s.o.Node {
		return s.Disk().Condition
	}
	if s.cluster == nil {
		return DiskCondition{}
	}
	p, _ := s.cluster.view.Peek().alive.Get(ordered.Int(node))
	return p.disk
}

// diskNode implements diskhealth.Node.
type diskNode struct{ *Set }

func (s diskNode) Demoted() bool             { return s.demoted(s.o.Node) }
func (s diskNode) TransferLeaderships()      { s.leadership.transferOffDemoted(s.Catalog()) }
func (s diskNode) SetImpaired(impaired bool) { s.cluster.inbox.Post(impairedEvent(impaired)) }

func (s diskNode) Registered(image *catalog.Image) bool {
	own, listed := image.Broker(s.o.Node)
	return listed && own.Incarnation == s.identity.Incarnation
}

func (s diskNode) PeerWorks(node int32) bool {
	p, alive := s.cluster.view.Load().alive.Get(ordered.Int(node))
	return alive && !p.leaving
}

func (s diskNode) Broadcast(report []byte) {
	for node, p := range s.cluster.view.Load().alive.All {
		if p.linked {
			s.links.Tell(int32(node), messageDisk, report)
		}
	}
}

// diskEvent is the arrival of a peer's report.
type diskEvent struct{ *diskhealth.PeerReport }

func (r diskEvent) handle(c *cluster) {
	p, alive := c.current.alive.Get(ordered.Int(r.From))
	if !alive {
		return
	}
	r.AddTo(c.disks, c.set.o.StallTimeout)
	if p.disk == r.Condition {
		return
	}
	changed := p.disk.Down() != r.Down()
	p.disk = r.Condition
	c.current.alive = c.current.alive.Set(ordered.Int(r.From), p)
	if changed {
		c.wakeShards(r.From, p)
	}
}

// wakeShards gives the state of a connected peer to its shards. That ends their quiescence, in which they would not
// notice that the peer has stopped taking part.
func (c *cluster) wakeShards(node int32, p peerState) {
	for _, s := range c.set.shards.Load().All {
		if p.disk.Down() {
			s.Suspect(node)
		} else {
			s.Heard(node)
		}
	}
}

// impairedEvent reports whether the local node is stalled or withdrawn. It is announced as a shutdown, which all feature
// levels understand.
type impairedEvent bool

func (e impairedEvent) handle(c *cluster) {
	c.impaired = bool(e)
	c.announce(c.localAnnouncements())
}
