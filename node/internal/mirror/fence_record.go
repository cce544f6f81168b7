package mirror

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"millrace/internal/base/human"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/mirror/source"
)

// fencesPrefix, followed by a cluster's ID, is the document with the topics that failovers have fenced there by an
// ACL, and when. It tells those ACLs from an operator's, so it outlives the mirrors as the ACLs do.
const fencesPrefix = "mirror-fences/"

func (l *Link) recordedFences(image *catalog.Image) (since map[string]int64, version uint64) {
	since = map[string]int64{}
	version = image.Document(fencesPrefix+l.Source.ClusterID, &since)
	return since, version
}

// editFences changes the record of the source's fences.
func (s *syncer) editFences(edit func(since map[string]int64)) error {
	image := s.broker.Store.Catalog()
	since, version := s.link.recordedFences(image)
	before := maps.Clone(since)
	edit(since)
	if s.dryRun || maps.Equal(since, before) {
		return nil
	}
	c := catalog.NewDocument(fencesPrefix+s.link.Source.ClusterID, version, since)
	if len(since) == 0 {
		c.Value = nil
	}
	return s.broker.Change(c)
}

// recordFenceACLs precedes the creation of the ACLs. The new version of the mirror fails each round that has read the
// earlier record, and could copy them.
func (s *syncer) recordFenceACLs(topics []string) error {
	err := s.editFences(func(since map[string]int64) {
		for _, name := range topics {
			since[name] = s.wall()
		}
	})
	if err != nil {
		return err
	}
	return s.renewLink()
}

// allowWrites removes fence ACLs from the source, and then from the record. Kafka's brokers apply that after the
// response, and a round that read a fence without its record would copy it, and so deny all writes here.
func (s *syncer) allowWrites(topics []string) error {
	if err := s.client.AllowWrites(topics); err != nil {
		return err
	}
	at, err := s.client.Metadata([]string{})
	if err == nil {
		err = s.awaitACLs(at.Brokers, topics, "the end of the fence", hasFenceACL)
	}
	if err != nil { // forgetLiftedFences updates the record later
		s.broker.Host.Log.Info("a mirror's source has not confirmed that its fence is lifted",
			"mirror", s.link.Name, "error", err)
		return nil
	}
	return s.editFences(func(since map[string]int64) {
		for _, name := range topics {
			delete(since, name)
		}
	})
}

// forgetLiftedFences removes the fences that are not among the source's ACLs from the record, unless they may still
// arrive there.
func (s *syncer) forgetLiftedFences(entries []access.Entry) error {
	return s.editFences(func(since map[string]int64) {
		maps.DeleteFunc(since, func(name string, at int64) bool {
			return s.wall()-at > fenceWatch.Milliseconds() && !slices.Contains(entries, source.Fence(name))
		})
	})
}

// withoutOwnFences removes the ACLs by which this cluster has fenced the source. A Millrace source is fenced
// without ACLs.
func (s *syncer) withoutOwnFences(image *catalog.Image, entries []access.Entry) []access.Entry {
	recorded, _ := s.link.recordedFences(image)
	return slices.DeleteFunc(entries, func(e access.Entry) bool {
		if e != source.Fence(e.Name) || isWildcard(e) || s.millrace {
			return false
		}
		return recorded[e.Name] > 0
	})
}

// deniesAllWriters reports whether an ACL may be a fence that an operator has made.
func deniesAllWriters(e access.Entry) bool {
	return e.Resource == access.Topic && e.Operation == access.Write && !e.Allow && e.Principal == access.Everybody
}

// copiedWriteDenials returns the ACLs of deniesAllWriters that have come from the source, and still exist here.
func (l *Link) copiedWriteDenials(image *catalog.Image) []access.Entry {
	all := copiedACLs(image, l.Name)
	for _, a := range l.takeover(image).ACLs {
		if deniesAllWriters(a.Entry) && image.Entries.Has(a.Entry) && !slices.Contains(all, a.Entry) {
			all = append(all, a.Entry)
		}
	}
	return slices.DeleteFunc(all, func(e access.Entry) bool { return !deniesAllWriters(e) })
}

// writeDenialText names a copied DENY, with the command that removes it and no other ACL.
func writeDenialText(e access.Entry) string {
	resource, flags := "topic:"+e.Name, "--deny --host "+human.ShellArgument(e.Host, "HOST")
	if e.Pattern == access.Prefixed {
		resource += "*"
	} else if e.Name != access.Anything && strings.HasSuffix(e.Name, "*") {
		flags += " --literal"
	}
	return fmt.Sprintf("a deny ACL was copied: %v; if it only fences the source, remove it here after the failover "+
		"with `millrace acl remove '*' write %s %s`", e, human.ShellArgument(resource, "RESOURCE"), flags)
}
