package core

import (
	"cmp"
	"fmt"
	"strings"

	"millrace/node/access"
)

// Requirements declares the permissions that a client needs for the full function of an API. A permission on a resource type is
// needed for each such resource that the request names, creates or queries; one on the cluster, for the whole request. The zero
// value is undeclared and fails the start.
type Requirements struct {
	declared bool
	all      [][]requirement // one of each inner list is required
}

type requirement struct {
	on access.Resource
	to access.Operation
}

// NoRequirements is for APIs that every client may use.
var NoRequirements = Requirements{declared: true}

// Needs declares a required permission.
func Needs(on access.Resource, to access.Operation) Requirements {
	return NoRequirements.And(on, to)
}

// NeedsOnConfigs declares a permission on the resources whose configs the request names. Brokers count as the cluster.
func NeedsOnConfigs(to access.Operation) Requirements {
	return Needs(access.Topic, to).And(access.Group, to).And(access.Cluster, to)
}

// And adds another required permission.
func (r Requirements) And(on access.Resource, to access.Operation) Requirements {
	r.all = append(r.all[:len(r.all):len(r.all)], []requirement{{on, to}})
	return r
}

// Or adds an alternative to the last permission.
func (r Requirements) Or(on access.Resource, to access.Operation) Requirements {
	last := len(r.all) - 1
	either := r.all[last]
	r.all = append(r.all[:last:last], append(either[:len(either):len(either)], requirement{on, to}))
	return r
}

// String formats the requirements as in "GROUP:READ, TOPIC:CREATE or CLUSTER:CREATE", or as "open" if there are none.
func (r Requirements) String() string {
	all := make([]string, len(r.all))
	for i, either := range r.all {
		names := make([]string, len(either))
		for j, one := range either {
			names[j] = fmt.Sprintf("%v:%v", one.on, one.to)
		}
		all[i] = strings.Join(names, " or ")
	}
	return cmp.Or(strings.Join(all, ", "), "open")
}
