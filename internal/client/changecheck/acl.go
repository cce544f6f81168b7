package changecheck

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/base/topicname"
	"millrace/internal/client/admin"
	"millrace/node/access"
	"millrace/node/config"
)

// ACL adds or removes an ACL.
type ACL struct {
	Findings
	Entry  access.Entry
	Remove bool
	// Named marks the removal of a DENY that the caller has asked for by name.
	Named bool
	// Imported marks an addition that copies an export.
	Imported bool
	// ByRole marks an addition for the group or transactional ID that goes with consume or produce.
	ByRole bool
	// Exists is set by the check for an addition that changes nothing.
	Exists bool
}

func (a *ACL) String() string {
	verb := "adding"
	if a.Remove {
		verb = "removing"
	}
	return fmt.Sprintf("%s the ACL \"%s\"", verb, admin.DescribeACL(&a.Entry))
}

// Additions returns the changes for the result of admin.ACLRequest.Entries.
func Additions(entries []access.Entry) (changes []Change) {
	for _, e := range entries {
		changes = append(changes, &ACL{Entry: e, ByRole: ByRole(entries, e)})
	}
	return changes
}

// ByRole returns ACL.ByRole for one of the results of admin.ACLRequest.Entries.
func ByRole(entries []access.Entry, e access.Entry) bool { return e.Resource != entries[0].Resource }

// Partition divides checked additions into the ACLs that are new and those that exist.
func Partition(additions []Change) (added, existing []access.Entry) {
	for _, a := range ofType[*ACL](additions) {
		if a.Exists {
			existing = append(existing, a.Entry)
		} else {
			added = append(added, a.Entry)
		}
	}
	return added, existing
}

// Removals returns the changes that deleting by filters would make, and the DENYs that stay although a filter matches
// all but their permission.
func (c *Checker) Removals(
	ctx context.Context, filters []access.Filter,
) (changes []Change, kept []access.Entry, _ error) {
	all, err := c.currentACLs(ctx)
	if err != nil {
		return nil, nil, err
	}
	if c.aclError != nil { // an unchecked removal could widen access
		return nil, nil, c.aclError
	}
	for _, e := range all {
		allowing := e
		allowing.Allow = true
		switch {
		case slices.ContainsFunc(filters, func(f access.Filter) bool { return f.Matches(&e) }):
			changes = append(changes, &ACL{Entry: e, Remove: true, Named: !e.Allow})
		case !e.Allow && slices.ContainsFunc(filters, func(f access.Filter) bool { return f.Matches(&allowing) }):
			kept = append(kept, e)
		}
	}
	return changes, kept, nil
}

// aclTransition is the cluster's ACLs before and after a set of changes.
type aclTransition struct {
	changes       []*ACL
	before, after access.Entries
}

func (c *Checker) checkACLs(ctx context.Context, changes []*ACL) error {
	if len(changes) == 0 {
		return nil
	}
	current, err := c.currentACLs(ctx)
	if err != nil {
		return err
	}
	info, err := c.accessInfo(ctx)
	if err != nil {
		return err
	}
	t := &aclTransition{before: access.Of(current...)}
	t.after = t.before
	for _, a := range changes {
		a.Exists = !a.Remove && t.before.Has(a.Entry)
		switch {
		case a.Exists:
			continue
		case a.Remove:
			t.after = t.after.Without(a.Entry)
		default:
			a.checkNew(info.Settings)
			t.after = t.after.With(a.Entry)
		}
		t.changes = append(t.changes, a)
	}
	if c.aclError != nil {
		return nil
	}
	t.markWidenings(info.Settings.Rules())
	return c.markLockouts(ctx, t, info)
}

// checkNew finds the mistakes in a new ACL. Brokers compare names exactly, so a mistyped DENY would leave the intended
// user allowed. settings is nil if the brokers do not disclose them.
func (a *ACL) checkNew(settings *adminapi.AccessSettings) {
	e := &a.Entry
	if why := principalProblem(e.Principal); why != "" {
		a.refuse(a.Imported, fmt.Sprintf("the ACL of %q would never match: %s", e.Principal, why),
			"write User:NAME, Group:NAME or User:*; `millrace acl import` takes any principal")
	}
	if !namesPossibleTopic(e) {
		a.refuse(a.Imported && !e.Allow,
			fmt.Sprintf("the ACL of %q for topic %q would never match", e.Principal, e.Name),
			"a topic's name has at most 249 ASCII letters, digits, '.', '_' and '-'")
	}
	resource := human.Printable(admin.ACLs([]access.Entry{*e})[0].Argument)
	if a.ByRole && !e.Allow {
		a.refuse(false, fmt.Sprintf("denying %s would also apply to all other topics", resource),
			"leave it out to deny only the topic; to deny it too, add an ACL for the resource "+resource)
	}
	a.checkOperation()
	a.checkNames()
	if warning := NoGroupsWarning(settings); warning != "" && strings.HasPrefix(e.Principal, access.GroupPrefix) {
		// A grant that matches no client does no harm, and may precede the brokers' restart.
		tolerated := a.Imported || e.Allow || settings == nil
		a.refuse(tolerated, warning, "set it on every broker first; `millrace acl import` takes any principal")
	}
	if !e.Allow && slices.Contains(settings.Rules().SuperUsers, e.Principal) {
		a.warn("%s is listed in super.users, so no DENY applies to it", human.Printable(e.Principal))
	}
}

// checkNames doubts the names that are valid, but unlikely to match.
func (a *ACL) checkNames() {
	e := &a.Entry
	name := e.Name
	if access.IsSubject(e.Resource, name) {
		name = strings.TrimPrefix(name, access.SubjectPrefix)
	}
	if why := oddName(name); why != "" && namesPossibleTopic(e) {
		a.doubt("the ACL for %s named %q may never match: %s", kindOf(e).noun, name, why)
	}
	if group, isGroup := strings.CutPrefix(e.Principal, access.GroupPrefix); isGroup && isList(group) {
		a.doubt("%q is one group's name and no list, so this applies to none of its parts", group)
	}
}

// Unmatchable reports whether an ACL names a principal or a topic that cannot exist, and is therefore refused.
func Unmatchable(e *access.Entry) bool {
	return principalProblem(e.Principal) != "" || !namesPossibleTopic(e)
}

// namesPossibleTopic is false for an ACL with a name or prefix that no topic can have.
func namesPossibleTopic(e *access.Entry) bool {
	everyTopic := e.Pattern == access.Literal && e.Name == access.Anything
	return e.Resource != access.Topic || everyTopic || access.IsSubject(e.Resource, e.Name) ||
		topicname.ValidPrefix(e.Name)
}

// NoGroupsWarning returns why the ACLs of groups may match no client, or "".
func NoGroupsWarning(settings *adminapi.AccessSettings) string {
	switch {
	case settings == nil:
		return fmt.Sprintf("the brokers do not disclose whether they have %s: without it no user has groups, "+
			"and the ACLs of groups never match", config.GroupsClaim)
	case !settings.ReadsGroups:
		return fmt.Sprintf("the brokers have no %s, so no user has groups: a grant to a group would never match, "+
			"and a DENY would apply to all tokens and to no password", config.GroupsClaim)
	}
	return ""
}
