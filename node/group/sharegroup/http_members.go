package sharegroup

import (
	"slices"

	"millrace/internal/api/httpmember"
	"millrace/node/group/kind"
)

// HTTPLocks is an optional interface of a kind.Cluster.
type HTTPLocks interface {
	// ReportsHTTPLocks reports whether the feature level lets coordinators ask leaders for the locks of HTTP workers.
	ReportsHTTPLocks() bool
}

// recordsHTTP reports whether a group with these members must record that it has HTTP workers.
func recordsHTTP(env *kind.Env, members []member) bool {
	cluster, ok := env.Cluster.(HTTPLocks)
	if !ok || !cluster.ReportsHTTPLocks() {
		return false
	}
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
