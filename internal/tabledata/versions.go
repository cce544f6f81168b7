package tabledata

import "slices"

// versionOrder tells which of two schemas is the newer one. Ids alone do not: a schema keeps the id that it got in
// another subject. The zero value knows no subject, and compares ids.
type versionOrder struct {
	// positions has the position in the subject of each id, and sorted has those ids in ascending order.
	positions map[int32]int
	sorted    []int32
}

func (s Registered) versionOrder() versionOrder {
	if s.Versions == nil {
		return versionOrder{}
	}
	o := versionOrder{positions: map[int32]int{}}
	for _, id := range s.Versions() {
		if !o.has(id) { // a deleted version can be registered again
			o.positions[id] = len(o.sorted)
			o.sorted = append(o.sorted, id)
		}
	}
	slices.Sort(o.sorted)
	return o
}

func (o versionOrder) has(id int32) bool {
	_, found := o.positions[id]
	return found
}

// rank returns the id that a schema would have if the subject's ids grew with its versions. So it can also be compared
// with the id of a schema outside the subject.
func (o versionOrder) rank(id int32) int32 {
	if !o.has(id) {
		return id
	}
	return o.sorted[o.positions[id]]
}

func (o versionOrder) before(a, b int32) bool { return o.rank(a) < o.rank(b) }

// consecutive reports whether b is the version that follows a.
func (o versionOrder) consecutive(a, b int32) bool {
	return o.has(a) && o.has(b) && o.positions[a]+1 == o.positions[b]
}

func (a *adoption) isOlder(id int32) bool { return a.order.before(id, a.schemaID) }

func (a *adoption) isNewer(id int32) bool { return a.order.before(a.schemaID, id) }
