package mirror

import (
	"slices"
	"testing"

	"millrace/internal/api/adminapi"
	"millrace/node/access"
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
