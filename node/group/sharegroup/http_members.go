package sharegroup

import (
	"slices"

	"millrace/internal/api/httpmember"
)

// recordsHTTP reports whether a group with these members must record that it has HTTP workers.
func recordsHTTP(members []member) bool {
	return slices.ContainsFunc(members, func(m member) bool { return httpmember.Is(m.id) })
}

// assignBesideHTTP returns the target of each member. A member of the HTTP server gets what it would get alone, and the
// others divide the partitions as if it were absent: it fetches only while a worker asks, so no partition may depend on
// it.
func assignBesideHTTP(members []member, divide func([]member) []assignment) []assignment {
	divided := divide(slices.DeleteFunc(slices.Clone(members), func(m member) bool { return httpmember.Is(m.id) }))
	targets := make([]assignment, len(members))
	for i, m := range members {
		if httpmember.Is(m.id) {
			targets[i] = divide([]member{m})[0]
		} else {
			targets[i], divided = divided[0], divided[1:]
		}
	}
	return targets
}
