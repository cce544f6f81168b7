package aclexplain

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/client/admin"
	"millrace/node/access"
)

// Question asks whether a client may perform an action.
type Question struct {
	// Who is the client. Its host is access.Anywhere if the question names none.
	Who access.Who

	// asked are the permissions that the action needs. It also needs the implied ones, which normally follow from
	// those.
	asked, implied []access.Entry
	// groupless is set for consuming, if the question names no consumer group.
	groupless bool
	// action is what was asked for, and entries are the ACLs that `millrace acl allow` would create for it.
	action  string
	entries []access.Entry
}

// NewQuestion parses the arguments of `millrace acl explain`. groups are those that the user's token names, which the
// cluster does not know.
func NewQuestion(o *admin.ACLRequest, user, action, on string, groups []string) (*Question, error) {
	entries, err := o.Entries(user, action, on, true)
	if err != nil {
		return nil, err
	}
	isBroad := func(e access.Entry) bool { return e.Operation == access.All || e.Pattern == access.Prefixed }
	if slices.ContainsFunc(entries, isBroad) {
		return nil, errors.New("specify a single operation on a single resource name")
	}
	first := entries[0]
	q := &Question{Who: access.Who{Principals: []string{first.Principal}, Host: o.Host}}
	q.action, q.entries = action, entries
	if address, ok := access.Address(o.Host); ok {
		q.Who.Host = address
	} else if o.Host != access.Anywhere {
		return nil, fmt.Errorf("the client address %q is not one IP address", o.Host)
	}
	for _, name := range groups {
		q.Who.Principals = append(q.Who.Principals, access.GroupPrefix+strings.TrimPrefix(name, access.GroupPrefix))
	}
	if len(entries) == 1 || access.IsSubject(first.Resource, first.Name) {
		q.asked = entries[:1]
		return q, nil
	}
	q.addRole(entries)
	q.groupless = first.Operation == access.Read && first.Resource == access.Topic && o.Group == ""
	return q, nil
}

// WithUnknownGroups makes the client a token that does not state all of its groups.
func (q *Question) WithUnknownGroups() {
	q.Who.Principals = append(q.Who.Principals, access.UnknownGroups)
}

// addRole adds the permissions that a consumer or a producer needs.
func (q *Question) addRole(entries []access.Entry) {
	transactional := false
	for _, e := range entries {
		if e.Operation == access.Describe {
			q.implied = append(q.implied, e)
			continue
		}
		q.asked = append(q.asked, e)
		transactional = transactional || e.Resource == access.TransactionalID
		if e.Resource == access.Group { // for FindCoordinator
			e.Operation = access.Describe
			q.implied = append(q.implied, e)
		}
	}
	if e := entries[0]; e.Operation == access.Write && e.Resource == access.Topic && !transactional {
		// Producers are idempotent by default.
		e.Resource, e.Name, e.Operation = access.Cluster, access.ClusterName, access.IdempotentWrite
		q.implied = append(q.implied, e)
	}
}
