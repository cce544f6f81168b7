package core

import (
	"cmp"
	"fmt"
	"strings"

	"millrace/node/access"
)

// Requirements says what a client must be allowed to do, so that an API does all that it can. A right on a kind of resource is
// needed for each resource of that kind that the request names, makes or asks about; one on the cluster for the request
// as a whole. Its zero value is no declaration, and the broker does not start with it.
type Requirements struct {
	declared bool
	all      [][]requirement // one of each list is enough
}

type requirement struct {
	on access.Resource
	to access.Operation
}

// NoRequirements is for APIs that answer everybody.
var NoRequirements = Requirements{declared: true}

// Needs declares a right.
func Needs(on access.Resource, to access.Operation) Requirements {
	return NoRequirements.And(on, to)
}

// NeedsOnConfigs declares a right on whatever it is whose configs the request names. Brokers are the cluster.
func NeedsOnConfigs(to access.Operation) Requirements {
	return Needs(access.Topic, to).And(access.Group, to).And(access.Cluster, to)
}

// And adds a right that is needed besides.
func (r Requirements) And(on access.Resource, to access.Operation) Requirements {
	r.all = append(r.all[:len(r.all):len(r.all)], []requirement{{on, to}})
	return r
}

// Or adds a right that can take the place of the last.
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
