package mirror

import (
	"slices"
	"testing"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/level"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/mirror/source"
)

// TestFiltersKeepDeniesOfGroups: a selected user may be in any group, so a filter must not drop a group's deny.
func TestFiltersKeepDeniesOfGroups(t *testing.T) {
	read := func(principal string, allow bool) access.Entry {
		return access.Entry{Resource: access.Topic, Pattern: access.Literal, Name: "t", Principal: principal, Host: "*", Operation: access.Read, Allow: allow}
	}
	s := &syncer{link: &Link{Options: &adminapi.MirrorOptions{Principals: "User:shop*"}}}
	want := []access.Entry{read("User:shop1", true), read("User:*", false), read("Group:guests", false)}
	got := s.selectACLs(append(slices.Clone(want), read("Group:eng", true), read("User:eve", false)))
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOnlyRecordedFencesAreLeftOut(t *testing.T) {
	prefixed := source.Fence("own")
	prefixed.Pattern = access.Prefixed
	all := []access.Entry{source.Fence("own"), source.Fence("frozen"), prefixed}
	for _, c := range []struct {
		millrace bool
		want     []access.Entry
	}{{false, all[1:]}, {true, all}} {
		s := &syncer{link: &Link{}, millrace: c.millrace}
		image := new(catalog.Image)
		image.Features = image.Features.Set(level.Feature, int16(level.Oldest))
		image, _ = catalog.Apply(image, 1, catalog.NewDocument(fencesPrefix, 0, map[string]int64{"own": 1}))
		if got := s.withoutOwnFences(image, slices.Clone(all)); !slices.Equal(got, c.want) {
			t.Errorf("Millrace %t: got %v, want %v", c.millrace, got, c.want)
		}
	}
}

func TestSubjectACLsFollowTheRegistry(t *testing.T) {
	acl := access.Entry{Resource: access.Topic, Pattern: access.Prefixed, Name: "subject:com.shop."}
	for topic, want := range map[string]bool{"_schemas": false, "orders": true} {
		scope := aclScope{mirrored: map[access.Resource][]string{access.Topic: {topic}}}
		if got := scope.isOtherTopic(acl); got != want {
			t.Errorf("a mirror of %s: got left out=%t for %v, want %t", topic, got, acl, want)
		}
	}
}
