package group

import "fmt"

// journal is the partition's log as its coordinator sees it: what is applied, and the appends whose fate is open.
type journal struct {
	*call
	inFlight
	image   image
	charges charges
}

func newJournal(c *call) *journal {
	return &journal{call: c, inFlight: newInFlight(), image: newImage(), charges: newCharges()}
}

// append hands out a batch that concerns these groups. One of the functions, which may be nil, runs when its fate is
// known. Anything may have changed by then, leadership too.
func (j *journal) append(groups []string, records []Record, committed func(), failed func(ErrorCode)) {
	j.hand(flight{groups: groups, records: records, committed: committed, failed: failed})
}

// hand hands out an append.
func (j *journal) hand(f flight) {
	a := Append{Token: j.add(f), Records: f.records, Transaction: f.transaction}
	if f.ends != nil {
		a.Marker = f.ends.Marker
	}
	if len(f.groups) == 1 { // a batch for several groups has only tombstones
		a.Creator = j.charges.groups[f.groups[0]].creator
	}
	j.out.Appends = append(j.out.Appends, a)
}

// apply takes the append with this token out and applies its records to the image; false when it is not open.
func (j *journal) apply(token uint64, baseOffset int64) (flight, bool) {
	f, ok := j.commit(token)
	if !ok {
		return f, false
	}
	producer := NoProducer
	if f.transaction != nil {
		producer = Producer{ID: f.transaction.ProducerID, Transactional: true}
	}
	if f.ends != nil {
		j.image.endTransaction(f.ends.ProducerID, f.ends.Commit)
	}
	for i, r := range f.records {
		if err := j.image.apply(baseOffset+int64(i), producer, r); err != nil {
			panic(fmt.Sprintf("group: cannot apply a record of this coordinator: %v", err))
		}
	}
	return f, true
}

// offsetsOf returns the keys of all offsets that the log holds, or is about to hold, for a group, sorted.
func (j *journal) offsetsOf(groupID string) []offsetKey {
	keys := j.image.offsets.keys(groupID)
	keys = append(keys, j.image.pendingKeys(groupID)...)
	keys = append(keys, j.offsets(groupID)...)
	return sortKeys(keys)
}
