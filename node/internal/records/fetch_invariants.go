package records

import (
	"fmt"
	"slices"

	"millrace/net/wire"
	"millrace/node/host"
)

// compareWithFullScan panics if a response omits a partition that a scan of the whole session would include. It runs
// only in the simulator. A change after the fetch's last look is no omission if the next fetch is certain to see it.
func (f *fetchRun) compareWithFullScan() {
	simulator, simulated := f.broker.Host.Tasks.(host.Inspecting)
	if f.session == nil || !simulated {
		return
	}
	s := f.session
	if len(f.items)+len(s.idle) != len(s.byKey) {
		panic(fmt.Sprintf("invariant: a fetch session of %d partitions has %d visited and %d idle ones",
			len(s.byKey), len(f.items), len(s.idle)))
	}
	scan := &fetchRun{
		service: f.service, broker: f.broker, req: f.req, committed: f.committed, follower: f.follower, rack: f.rack,
	}
	simulator.Inspect(func() {
		if scan.conditions() != s.conditions {
			return
		}
		scan.image = scan.broker.Store.Catalog()
		fired := s.changed.Fired()
		for _, p := range s.idle {
			if slices.Contains(fired, &p.idle.trigger) {
				continue
			}
			if news := scan.newsOf(*p); news != "" {
				panic(fmt.Sprintf("invariant: a fetch response omits %s-%d at offset %d, but a full scan finds %s",
					p.idle.topic.Name, p.index, p.offset, news))
			}
		}
	})
}

// newsOf looks up a copy of a partition, and describes what the client has yet to learn about it, if anything.
func (f *fetchRun) newsOf(p fetchPartition) string {
	item := &fetchItem{want: &p, preferred: -1}
	f.find(item)
	if item.log != nil {
		item.view = item.log.View()
		f.locate(item)
	}
	switch {
	case item.code != wire.ErrNone:
		return fmt.Sprint("the error ", item.code)
	case item.beyond || item.view.Dropped:
		return "no such offset"
	case item.standIn || f.outsideISR(item) || (!item.leads && f.leaderUnknown(item)):
		return "a replica that may be out of date"
	case p.offset < f.end(item.view):
		return fmt.Sprint("records up to ", f.end(item.view))
	}
	d := wire.NewFetchResponsePartitionData()
	item.describe(f, &d)
	if p.news(&d) {
		return fmt.Sprintf("%+v", d)
	}
	return ""
}
