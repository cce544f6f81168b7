package sim

import (
	"fmt"
	"strings"
	"time"
)

// ActiveFaults describes the faults of links, disks, clocks and name servers that are in effect, for failure reports.
// Each line has one fault and the nodes or links that it affects. [Node.Running] and [Node.Paused] report on processes.
func (w *World) ActiveFaults() []string {
	f := &faultList{places: make(map[string][]string)}
	for i, a := range w.nodes {
		for _, b := range w.nodes[i+1:] {
			f.addLinks(a, b)
		}
	}
	for _, n := range w.nodes {
		f.addNode(n)
	}
	const random = "at random"
	f.add(w.network.profile.Refuse > 0, random, "refused connections")
	f.add(w.network.profile.Reset > 0, random, "connection resets")
	f.add(w.network.profile.Slow > 0, random, "network delays")
	f.add(w.disk.slow > 0, random, "slow disk operations")
	f.add(w.disk.failSync > 0, random, "failing syncs")
	var lines []string
	for _, fault := range f.order {
		lines = append(lines, fault+": "+strings.Join(f.places[fault], ", "))
	}
	return lines
}

// faultList groups nodes and links by fault, so that the number of lines does not grow with the cluster.
type faultList struct {
	order  []string
	places map[string][]string
}

func (f *faultList) add(active bool, fault, place string) {
	if !active {
		return
	}
	if f.places[fault] == nil {
		f.order = append(f.order, fault)
	}
	f.places[fault] = append(f.places[fault], place)
}

func (f *faultList) addLinks(a, b *Node) {
	links := a.world.network.links
	there, back := links[a.name+">"+b.name].activeFault(), links[b.name+">"+a.name].activeFault()
	if there == back {
		f.add(there != "", there, a.name+"<->"+b.name)
		return
	}
	f.add(there != "", there, a.name+"->"+b.name)
	f.add(back != "", back, b.name+"->"+a.name)
}

// activeFault returns the link's most severe fault, or "". A link that was never used is nil.
func (l *link) activeFault() string {
	switch {
	case l == nil:
		return ""
	case l.cut:
		return "link cut"
	case l.clogged > l.world.now:
		return "link stalled"
	case l.slow > l.world.now:
		return "link slow"
	case l.latency > 0:
		return fmt.Sprint("link latency of ", time.Duration(l.latency))
	}
	return ""
}

func (f *faultList) addNode(n *Node) {
	add := func(active bool, fault string) { f.add(active, fault, n.name) }
	d := n.disk
	add(d.stuck > n.world.now, "disk stalled")
	add(d.hung != 0, "disk hangs on "+d.hung.String())
	add(d.delay > 0 || d.faults.Times > 1, "disk slow")
	add(d.faults.Read > 0, "disk reads fail")
	add(d.faults.Write > 0, "disk writes fail")
	add(d.faults.Sync > 0, "disk syncs fail")
	add(d.faults.Rot > 0, "disk reads are corrupt")
	add(d.faults.Stale > 0, "disk reads are stale")
	add(d.faults.Misdirect > 0, "disk writes are misdirected")
	add(d.faults.Lie > 0, "disk loses synced writes")
	add(d.damaged > 0, "disk blocks were corrupted, and may have been repaired")
	add(d.inodeLimit > 0, "inodes limited")
	f.add(d.capacity > 0, "disk space limited", fmt.Sprintf("%s (%d bytes free)", n.name, max(0, d.capacity-d.used())))
	add(n.names.Fail, "DNS lookups fail")
	add(n.names.Stale, "DNS lookups are stale")
	add(n.names.Delay > 0, "DNS lookups are slow")
	f.add(n.WallOffset != 0, "wall clock offset", fmt.Sprintf("%s (%v)", n.name, n.WallOffset.Round(time.Millisecond)))
}
