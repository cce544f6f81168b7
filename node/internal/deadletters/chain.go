package deadletters

import (
	"strconv"

	"millrace/partition/batch"
)

// maxHops limits a chain of letters of letters, so that groups that read each other's dead letter topics do not loop.
const maxHops = 8

// hopsAfter returns the hops of a record's letter.
func hopsAfter(r *batch.Record) (hops int) {
	for _, h := range r.Headers {
		switch string(h.Key) {
		case headerPrefix + "group":
			hops = max(hops, 1)
		case headerPrefix + "hops":
			before, _ := strconv.ParseUint(string(h.Value), 10, 8)
			hops = max(hops, int(before)+1)
		}
	}
	return hops
}

// chain separates the letters to write from those that would continue a loop. The records of the latter are in a dead
// letter topic already. It drops the copies that were read only for their hops.
func (t *target) chain(letters []letter) (write, looping []letter) {
	for _, l := range letters {
		if !t.chained {
			l.hops = 0
		}
		if t.source == t.topic.Name || l.hops >= maxHops {
			looping = append(looping, letter{offset: l.offset})
			continue
		}
		if !t.copies {
			l.record, l.omitted = nil, t.omitted
		}
		write = append(write, l)
	}
	return write, looping
}
