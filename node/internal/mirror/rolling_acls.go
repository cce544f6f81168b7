package mirror

import (
	"slices"

	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/mirror/source"
)

func allowsWrites(e access.Entry) bool {
	return e.Allow && e.Resource == access.Topic && (e.Operation == access.Write || e.Operation == access.All)
}

// revokeForwarding adds to a change, so that no ALLOW which the source has revoked authorizes a forwarded write. Such
// an ACL is otherwise kept if it also covers a topic that is owned here, has moved with one, or if the source may have
// lost data. It is replaced by a literal ACL for each other topic that it covers. The result updates the takeover.
func (s *syncer) revokeForwarding(
	image *catalog.Image, at *source.Cluster, scope *aclScope, granted []access.Entry, c *catalog.SetACLs,
) []catalog.Command {
	if !s.link.rolls() {
		return nil
	}
	forwarded := slices.DeleteFunc(s.forwardedTopics(at), scope.ownsTopic)
	revoked := s.revokedGrants(image, scope, access.Of(granted...), forwarded)
	revoked = slices.DeleteFunc(revoked, func(a *catalog.ACL) bool { return slices.Contains(c.Remove, a.ID) })
	if len(revoked) == 0 {
		return nil
	}
	forwarded = s.withoutTruncated(image, forwarded)
	var others []string
	for _, t := range image.Topics.All {
		if _, found := slices.BinarySearch(forwarded, t.Name); !found && !catalog.IsInternal(t.Name) {
			others = append(others, t.Name)
		}
	}
	record, recordChanged := s.link.takeover(image), false
	for _, a := range revoked {
		if !covers(a.Entry, forwarded) {
			continue
		}
		c.Remove = append(c.Remove, a.ID)
		taken := scope.taken[a.Entry]
		recordChanged = recordChanged || taken
		record.ACLs = slices.DeleteFunc(record.ACLs, func(d datedACL) bool { return d.Entry == a.Entry })
		for _, name := range matching(a.Entry, others) {
			e := a.Entry
			e.Pattern, e.Name = access.Literal, name
			switch {
			case image.Entries.Has(e), slices.ContainsFunc(c.Add, func(b catalog.ACL) bool { return b.Entry == e }):
			case taken && scope.ownsTopic(name):
				c.Add = append(c.Add, aclOf("", e))
				record.ACLs = append(record.ACLs, datedACL{e, s.wall()})
			default:
				c.Add = append(c.Add, aclOf(s.link.Name, e))
			}
		}
	}
	if !recordChanged {
		return nil
	}
	return []catalog.Command{record.command()}
}

func (x *aclScope) ownsTopic(name string) bool {
	_, local := slices.BinarySearch(x.local[access.Topic], name)
	return local
}

// revokedGrants returns the ACLs from the source that allow writes to some sorted topics, and are no longer granted.
func (s *syncer) revokedGrants(
	image *catalog.Image, scope *aclScope, granted access.Entries, topics []string,
) (all []*catalog.ACL) {
	for id, a := range image.ACLs.All {
		if !allowsWrites(a.Entry) || granted.Has(a.Entry) || !covers(a.Entry, topics) {
			continue
		}
		taken := scope.taken[a.Entry] && id == aclOf("", a.Entry).ID
		if taken || id == aclOf(s.link.Name, a.Entry).ID {
			all = append(all, a)
		}
	}
	return all
}

// withoutTruncated removes the topics of which the source has lost records in every partition. They forward nothing,
// and need their ACLs after a failover.
func (s *syncer) withoutTruncated(image *catalog.Image, names []string) []string {
	here := s.gatherConfirmed()
	intact := func(p PartitionStatus) bool { return p.ReasonCode != codeTruncated }
	return slices.DeleteFunc(names, func(name string) bool {
		t := s.mirrored(image, name)
		return t != nil && !slices.ContainsFunc(here.topic(t).Partitions, intact)
	})
}
