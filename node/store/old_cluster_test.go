package store

import (
	"strings"
	"testing"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/datadir"
)

// An empty node neither creates nor enters a cluster below level.Oldest.
func TestEmptyNodeRefusesOldLevels(t *testing.T) {
	members := []catalog.Member{{Node: 2}}
	for _, c := range []struct {
		name string
		peer peerIdentity
		want string
	}{
		{"a founder of 0.7.0", peerIdentity{level: level.Twelve}, ""},
		{"a founder of 0.6.0", peerIdentity{level: level.Eleven}, "node 2 runs a release that supports feature levels up to 11"},
		{"a cluster at level 12", peerIdentity{level: level.Twelve, controllers: members}, ""},
		{"a cluster at level 11", peerIdentity{level: level.Eleven, controllers: members}, "the cluster is at feature level 11"},
	} {
		f := bootstrap{peers: []int32{1, 2, 3}, responses: map[int32]peerIdentity{2: c.peer}}
		err := f.checkLevels()
		if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
		if got := f.level(level.Newest); err == nil && got != level.Twelve {
			t.Errorf("%s: got level %d, want 12", c.name, got)
		}
	}
	var identity datadir.Identity
	response := joinResponse{Level: level.Eleven, Controllers: []datadir.MetaController{
		{Node: 1, Directory: catalog.ID{1}.String(), Replica: 1},
	}}
	if err := response.applyTo(&identity, "n4:9192"); err == nil || identity.Formed() {
		t.Errorf("joining at level 11: got %v and %+v, want a refusal and no cluster", err, identity)
	}
}
