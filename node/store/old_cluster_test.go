package store

import (
	"strings"
	"testing"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/datadir"
)

// An empty node enters no cluster below level.Oldest, and creates one at a level that all its peers support.
func TestEmptyNodeRefusesOldLevels(t *testing.T) {
	members := []catalog.Member{{Node: 2}}
	for _, c := range []struct {
		name string
		peer peerIdentity
		want string
	}{
		{"a founder of the last release", peerIdentity{level: level.Oldest}, ""},
		{"a cluster at the oldest level", peerIdentity{level: level.Oldest, controllers: members}, ""},
		{"a cluster at level 12", peerIdentity{level: level.Twelve, controllers: members}, "is at feature level 12"},
	} {
		f := bootstrap{peers: []int32{1, 2, 3}, responses: map[int32]peerIdentity{2: c.peer}}
		err := f.checkLevels()
		if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
		if got := f.level(level.Newest); err == nil && got != level.Oldest {
			t.Errorf("%s: got level %d, want %d", c.name, got, level.Oldest)
		}
	}
	var identity datadir.Identity
	response := joinResponse{Level: level.Twelve, Controllers: []datadir.MetaController{
		{Node: 1, Directory: catalog.ID{1}.String(), Replica: 1},
	}}
	if err := response.applyTo(&identity, "n4:9192"); err == nil || identity.Formed() {
		t.Errorf("joining at level 12: got %v and %+v, want a refusal and no cluster", err, identity)
	}
}
