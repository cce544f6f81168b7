package mirror

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/mirror/source"
	"millrace/node/schemas"
)

// aclsPrefix, followed by a mirror's name, is the document with the times at which it has added its ACLs, by their IDs.
const aclsPrefix = "mirror-acls/"

// aclOf returns an ACL whose ID records that a mirror's source owns it, or without a name that this cluster has taken it over.
func aclOf(mirror string, e access.Entry) catalog.ACL {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %d %d %q %q %q %d %t", mirror, e.Resource, e.Pattern, e.Name, e.Principal, e.Host, e.Operation, e.Allow))
	return catalog.ACL{ID: catalog.ID(sum[:16]), Entry: e}
}

func copiedACLs(image *catalog.Image, mirror string) (all []access.Entry) {
	for id, a := range image.ACLs.All {
		if id == aclOf(mirror, a.Entry).ID {
			all = append(all, a.Entry)
		}
	}
	return all
}

func isWildcard(e access.Entry) bool { return e.Pattern == access.Literal && e.Name == access.Anything }

// matching returns those of some sorted names that an ACL's pattern matches.
func matching(e access.Entry, names []string) []string {
	if isWildcard(e) {
		return names
	}
	first, _ := slices.BinarySearch(names, e.Name)
	end := first
	for end < len(names) && matchesName(e, names[end]) {
		end++
	}
	return names[first:end]
}

func matchesName(e access.Entry, name string) bool {
	if e.Pattern == access.Prefixed {
		return strings.HasPrefix(name, e.Name)
	}
	return name == e.Name
}

// covers reports whether an ACL concerns one of some sorted topics.
func covers(e access.Entry, topics []string) bool {
	return e.Resource == access.Topic && len(matching(e, topics)) > 0
}

func overlap(a, b access.Entry) bool {
	return a.Resource == b.Resource && len(matching(a, []string{b.Name}))+len(matching(b, []string{a.Name})) > 0
}

func deniesGroup(e access.Entry) bool {
	return !e.Allow && strings.HasPrefix(e.Principal, access.GroupPrefix)
}

// selectACLs applies the mirror's filters and its mapping of principals.
func (s *syncer) selectACLs(entries []access.Entry) (all []access.Entry) {
	principal, groups := s.link.principalMapper(), s.link.groupFilter()
	for _, e := range entries {
		name, selected := principal(e.Principal)
		restrictsSelected := deniesGroup(e) || (!e.Allow && e.Principal == access.Everybody)
		namesGroup := e.Resource == access.Group && e.Pattern != access.Prefixed && !isWildcard(e)
		if (selected || restrictsSelected) && (!namesGroup || groups(e.Name)) {
			e.Principal = name
			all = append(all, e)
		}
	}
	return all
}

// sourceACLs returns the selected ACLs that the source owns. ok is false if it has no authorizer.
func (s *syncer) sourceACLs() (all []access.Entry, ok bool, err error) {
	image := s.broker.Store.Catalog() // before the source is read, since a fence is forgotten after it is lifted
	all, ok, err = s.client.ACLs()
	if err == nil && ok {
		err = s.forgetLiftedFences(all)
	}
	all = s.withoutOwnFences(image, all)
	all = slices.DeleteFunc(all, access.Of(s.history.Copies...).Has)
	selected := s.selectACLs(all)
	if len(selected) == 0 && len(all) > 0 {
		s.notef("the filters select none of the source's ACLs; a principal has the form User:NAME")
	}
	if slices.ContainsFunc(selected, deniesGroup) && !config.ReadsGroups(s.broker.Config.Properties) {
		s.notef("the source's deny ACLs for groups apply to every token here: set %s on these brokers too", config.GroupsClaim)
	}
	return selected, ok, err
}

// aclScope tells the resources of a mirror's source from those that are owned here. All names are sorted.
type aclScope struct {
	mirrored, local map[access.Resource][]string
	// patterns are the ACLs that are owned here and name groups or transactional ids.
	patterns []access.Entry
	// taken were taken over by a failover. They stay revoked if they are removed here.
	taken map[access.Entry]bool
}

func (s *syncer) newACLScope(image *catalog.Image, at *source.Cluster, groups followResponse) *aclScope {
	local := slices.Concat(s.link.FailedOver, s.Deleted)
	for _, t := range image.Topics.All {
		x := image.ImportOf(t.ID)
		orphaned := s.link.copies(image, t.ID) && recreated(&x, at.Topic(t.Name))
		if s.link.isLocal(image, t) || orphaned {
			local = append(local, t.Name)
		}
	}
	slices.Sort(local)
	scope := &aclScope{
		mirrored: map[access.Resource][]string{access.Topic: s.wanted(at), access.Group: groups.MirroredGroups},
		local:    map[access.Resource][]string{access.Topic: local, access.Group: groups.LocalGroups},
		taken:    map[access.Entry]bool{},
	}
	if len(s.link.FailedOver) > 0 {
		scope.local[access.Cluster] = []string{access.ClusterName}
	}
	for _, a := range s.link.takeover(image).ACLs {
		scope.taken[a.Entry], scope.patterns = true, append(scope.patterns, a.Entry)
	}
	for id, a := range image.ACLs.All {
		if id != aclOf(s.link.Name, a.Entry).ID && !scope.taken[a.Entry] {
			scope.patterns = append(scope.patterns, a.Entry)
		}
	}
	scope.patterns = slices.DeleteFunc(scope.patterns, func(e access.Entry) bool {
		return e.Resource == access.Topic || e.Resource == access.Cluster || isWildcard(e)
	})
	return scope
}

// isLocal reports whether an ACL concerns something that is owned here.
func (x *aclScope) isLocal(e access.Entry) bool {
	return len(matching(e, x.local[e.Resource])) > 0 || slices.ContainsFunc(x.patterns, func(p access.Entry) bool { return overlap(e, p) })
}

// isOtherTopic reports whether an ACL concerns only topics that are not mirrored. One on subjects belongs to the
// registry's topic, which has all subjects: consumers need it to decode, and a deny ACL must keep hiding its schemas.
func (x *aclScope) isOtherTopic(e access.Entry) bool {
	if access.IsSubject(e.Resource, e.Name) {
		return !slices.Contains(x.mirrored[access.Topic], schemas.Topic)
	}
	return e.Resource == access.Topic && !covers(e, x.mirrored[access.Topic])
}

// narrow returns an ACL for each resource of the source that an ACL matches.
func (x *aclScope) narrow(e access.Entry) (all []access.Entry) {
	for _, name := range matching(e, x.mirrored[e.Resource]) {
		e.Pattern, e.Name = access.Literal, name
		if !x.isLocal(e) && !x.taken[e] && !isWildcard(e) {
			all = append(all, e)
		}
	}
	return all
}

// wantedACLs returns what the source's ACLs become here.
func (s *syncer) wantedACLs(image *catalog.Image, scope *aclScope, entries []access.Entry) (all []access.Entry) {
	partial := s.link.Topics != ""
	for _, e := range entries {
		unrelated := e.Resource == access.Cluster || scope.isOtherTopic(e)
		switch invalid := e.Check(); {
		case image.Entries.Has(e):
			all = append(all, e)
		case partial && unrelated, scope.taken[e]:
		case invalid != nil:
			s.notef("ACL %v with host %s is not copied: %v", e, e.Host, invalid)
		case e == source.Fence(e.Name) && !isWildcard(e) && scope.isLocal(e): // it names no mirrored topic
		case scope.isLocal(e), partial && isWildcard(e):
			all = append(all, scope.narrow(e)...)
			s.notef("ACL %v would apply to what this cluster owns: it is copied only for mirrored topics and their groups", e)
		default:
			all = append(all, e)
		}
	}
	return all
}

// copyACLs adds the source's ACLs, and removes the copies of those that it no longer has. It does neither for an ACL that
// concerns something that is owned here, unless that would authorize forwarded writes.
func (s *syncer) copyACLs(at *source.Cluster) error {
	if s.link.SkipACLs {
		return nil
	}
	image := s.broker.Store.Catalog() // before the source is read, so that the change fails if a later reading came first
	entries, ok, err := s.sourceACLs()
	if err != nil || !ok {
		return err
	}
	copies := copiedACLs(image, s.link.Name)
	groups, unknown := followResponse{}, error(nil)
	if slices.ContainsFunc(slices.Concat(entries, copies), func(e access.Entry) bool { return e.Resource == access.Group }) {
		groups, unknown = s.askCoordinators(followRequest{Survey: true})
	}
	scope, wanted := s.newACLScope(image, at, groups), map[access.Entry]bool{}
	var c catalog.SetACLs
	granted := s.wantedACLs(image, scope, entries)
	for _, e := range granted {
		if !wanted[e] && !image.Entries.Has(e) && (unknown == nil || e.Resource != access.Group) {
			c.Add = append(c.Add, aclOf(s.link.Name, e))
		}
		wanted[e] = true
	}
	for _, e := range copies {
		switch {
		case wanted[e], unknown != nil && e.Resource == access.Group:
		case scope.isLocal(e):
			s.notef("ACL %v is gone at the source, and is kept because it applies to what this cluster owns", e)
		default:
			c.Remove = append(c.Remove, aclOf(s.link.Name, e).ID)
		}
	}
	if len(c.Remove) > 0 {
		hasIDs := len(at.Topics) > 0 && at.Topics[0].ID != [16]byte{}
		switch intact, err := s.sourceIntact(at); {
		case err != nil:
			c.Remove, unknown = nil, err
		case !intact, !hasIDs && len(entries) == 0: // without topic IDs, a new cluster looks like the old one
			c.Remove = nil
			s.notef("ACLs that the source lacks are kept: %s", lostDataText)
		}
	}
	more := s.revokeForwarding(image, at, scope, granted, &c)
	return cmp.Or(s.changeACLs(image, c, more), unknown)
}

func (s *syncer) changeACLs(image *catalog.Image, c catalog.SetACLs, more []catalog.Command) error {
	for _, id := range c.Remove {
		if a, ok := image.ACLs.Get(id); ok && s.previews {
			s.removed = append(s.removed, fmt.Sprintf("ACL %v is removed", a.Entry))
		}
	}
	if len(c.Add)+len(c.Remove) == 0 || s.dryRun {
		return nil
	}
	commands, dates := append([]catalog.Command{c}, more...), map[string]int64{}
	version := image.Document(aclsPrefix+s.link.Name, &dates)
	for _, a := range c.Add {
		dates[a.ID.String()] = s.wall()
	}
	for _, id := range c.Remove {
		delete(dates, id.String())
	}
	commands = append(commands, catalog.NewDocument(aclsPrefix+s.link.Name, version, dates))
	err := s.change(commands...)
	if err == nil {
		s.broker.Host.Log.Info("a mirror has changed ACLs", "mirror", s.link.Name, "added", len(c.Add), "removed", len(c.Remove))
	}
	return err
}

// movingACLs returns the copies that move with some sorted topics and groups: their own, and all others of their principals
// that do not concern topics.
func movingACLs(copies []access.Entry, topics, groups []string) []access.Entry {
	principals := map[string]bool{}
	direct := func(e access.Entry) bool {
		if e.Resource == access.Group {
			return len(matching(e, groups)) > 0
		}
		return covers(e, topics)
	}
	for _, e := range copies {
		principals[e.Principal] = principals[e.Principal] || direct(e)
	}
	return slices.DeleteFunc(copies, func(e access.Entry) bool {
		return !direct(e) && (e.Resource == access.Topic || !principals[e.Principal])
	})
}
