package changecheck

import (
	"fmt"
	"slices"
	"strings"

	"millrace/node/access"
)

// resourceKind is a kind of resource, with the operations that the brokers of Millrace or Kafka check on it.
type resourceKind struct {
	noun    string
	checked []access.Operation
	// reading and writing are what a DENY of READ or WRITE most likely means, if that is not checked.
	reading, writing access.Operation
}

var subjectKind = resourceKind{noun: "a subject", reading: access.Describe, checked: []access.Operation{
	access.Describe, access.Write, access.Delete, access.Alter, access.AlterConfigs,
}}

var resourceKinds = map[access.Resource]resourceKind{
	access.Topic: {noun: "a topic", checked: []access.Operation{
		access.Read, access.Write, access.Create, access.Delete, access.Alter, access.Describe, access.DescribeConfigs,
		access.AlterConfigs,
	}},
	access.Group: {noun: "a group", writing: access.Read, checked: []access.Operation{
		access.Read, access.Delete, access.Describe, access.DescribeConfigs, access.AlterConfigs,
	}},
	access.Cluster: {noun: "the cluster", reading: access.Describe, writing: access.Alter, checked: []access.Operation{
		access.Create, access.Delete, access.Alter, access.Describe, access.ClusterAction, access.DescribeConfigs,
		access.AlterConfigs, access.IdempotentWrite,
	}},
	access.TransactionalID: {noun: "a transactional ID", reading: access.Describe, checked: []access.Operation{
		access.Write, access.Describe, access.TwoPhaseCommit,
	}},
	access.DelegationToken: {noun: "a delegation token", reading: access.Describe, checked: []access.Operation{
		access.Describe,
	}},
	access.User: {
		noun: "a user", reading: access.DescribeTokens, writing: access.CreateTokens,
		checked: []access.Operation{access.CreateTokens, access.DescribeTokens},
	},
}

func kindOf(e *access.Entry) resourceKind {
	if access.IsSubject(e.Resource, e.Name) {
		return subjectKind
	}
	return resourceKinds[e.Resource]
}

// deniesNothing reports whether an ACL denies an operation that is never checked on its kind of resource. A grant of
// such an operation can still imply DESCRIBE.
func deniesNothing(e *access.Entry) bool { return !e.Allow && !isChecked(e) }

func isChecked(e *access.Entry) bool {
	return e.Operation == access.All || slices.Contains(kindOf(e).checked, e.Operation)
}

// NeverChecked says why an ACL's operation decides no request on its kind of resource, or returns "".
func NeverChecked(e *access.Entry) string {
	if isChecked(e) {
		return ""
	}
	k := kindOf(e)
	return fmt.Sprintf("%v is never checked on %s; %s", e.Operation, k.noun, k.operations())
}

func (k resourceKind) operations() string {
	var names []string
	for _, to := range k.checked {
		names = append(names, to.String())
	}
	return fmt.Sprintf("the operations on %s are %s", k.noun, strings.Join(names, ", "))
}

// meant returns the checked operation that stands for an unchecked one, or else ALL.
func (k resourceKind) meant(to access.Operation) access.Operation {
	var candidates []access.Operation
	switch to {
	case access.Read, access.Describe, access.DescribeConfigs:
		candidates = []access.Operation{k.reading}
	case access.Write, access.Create, access.IdempotentWrite:
		candidates = []access.Operation{access.Write, k.writing}
	case access.Alter:
		candidates = []access.Operation{access.AlterConfigs}
	}
	for _, c := range candidates {
		if slices.Contains(k.checked, c) {
			return c
		}
	}
	return access.All
}

// checkOperation refuses a DENY that would seem to protect a resource, and would not. It doubts such a grant, unless
// that is READ where it stands for the DESCRIBE that it implies.
func (a *ACL) checkOperation() {
	e := &a.Entry
	k := kindOf(e)
	meansDescribe := e.Operation == access.Read && k.reading == access.Describe
	if e.Allow && !isChecked(e) && !meansDescribe && !a.Imported {
		a.doubt("the grant does not allow what it says, because %s", NeverChecked(e))
	}
	if !deniesNothing(e) {
		return
	}
	message := fmt.Sprintf("the DENY of %q would never match, because %v is never checked on %s; deny %v instead",
		e.Principal, e.Operation, k.noun, k.meant(e.Operation))
	a.refuse(a.Imported, message, k.operations())
}
