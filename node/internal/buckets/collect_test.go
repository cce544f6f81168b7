package buckets

import (
	"testing"

	"millrace/node/catalog"
	"millrace/node/internal/catalogtest"
	"millrace/partition"
	"millrace/partition/remote"
)

func part(area string, topic catalog.ID, epoch int32) string {
	return remote.Upload{Start: 100, Epoch: epoch, Nonce: 7}.Object(remote.Dir(area, topic, 0), 0)
}

func TestDeletable(t *testing.T) {
	topic := catalog.ID{1}
	for _, c := range []struct {
		name               string
		alone, afterPinned bool
	}{
		{part(remote.Topics, topic, 1), true, true},
		{part(remote.Copies, topic, 1), true, true},
		{deletions + "000001-a-0/0000000000001-00", true, true},
		{TopicObject(topic), true, false},
		{ListObject(partition.ID{Topic: topic}, Claim{Number: 1, Token: "a"}), true, false},
		// A manifest is removed in a step of its own, before the pins are read.
		{ManifestName(3), false, false},
		{DeletedName(3), false, false},
		{claimName(1), false, false},
		{remote.TopicDir(remote.Topics, topic) + "notes.txt", false, false},
		{"elsewhere/" + part(remote.Topics, topic, 1), false, false},
		{deletions + "README", false, false},
	} {
		afterPinned := deletable(kindOf(c.name))
		alone := afterPinned || kindOf(c.name) == description
		if alone != c.alone || afterPinned != c.afterPinned {
			t.Errorf("%s: got %t, and %t after a pinned object, want %t and %t", c.name, alone, afterPinned, c.alone, c.afterPinned)
		}
	}
}

func TestNamesCopy(t *testing.T) {
	d, unfinished := Decision{Copies: []int32{1, 2}}, []int32{2}
	for name, want := range map[string]bool{
		part(remote.Copies, catalog.ID{1}, 1): true,
		part(remote.Copies, catalog.ID{1}, 2): false,
		part(remote.Copies, catalog.ID{1}, 3): false,
		remote.Copies + "notes.txt":           false,
	} {
		if got := d.namesCopy(name, unfinished); got != want {
			t.Errorf("%s: got %t, want %t", name, got, want)
		}
	}
}

func TestAwaitsBackup(t *testing.T) {
	d := Decision{Backup: 4}
	for _, c := range []struct {
		name    string
		backups Backups
		want    bool
	}{
		{"one that began before the decision runs", Backups{Begun: 4, Running: &RunningBackup{}}, true},
		{"it has ended", Backups{Begun: 4}, false},
		{"a later one runs", Backups{Begun: 5, Running: &RunningBackup{}}, false},
	} {
		if got := d.awaitsBackup(c.backups); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestOrphans(t *testing.T) {
	live, purged, unknown := catalogtest.ID("live"), catalog.ID{2}, catalog.ID{3}
	x := explanations{
		image: catalogtest.Apply(t, catalogtest.Cluster(t, 3, 0), catalogtest.Create("live")),
		scope: deletions + "000002-a-0/", backups: Backups{Dropped: []int32{2}}, copies: []int32{5},
		pins: &Pins{
			Uploads: map[string]bool{prefixOf(part(remote.Topics, unknown, 1)): true},
			Deleted: map[string]bool{ManifestName(2): true, ManifestName(3): true},
		},
		decided: map[string]bool{prefixOf(part(remote.Topics, unknown, 2)): true, remote.TopicDir(remote.Topics, purged): true},
	}
	for _, c := range []struct {
		what, name string
		explained  bool
	}{
		{"an extent that a backup names", part(remote.Topics, unknown, 1), true},
		{"an extent that a decision names", part(remote.Topics, unknown, 2), true},
		{"an extent of a purged topic", part(remote.Topics, purged, 1), true},
		{"an extent that only its partition can explain", part(remote.Topics, live, 1), false},
		{"a copy of a known backup", part(remote.Copies, live, 5), true},
		{"a copy of another backup", part(remote.Copies, live, 6), false},
		{"the description of a topic", TopicObject(live), true},
		{"the description of an unknown topic", TopicObject(unknown), false},
		{"a backup", ManifestName(1), true},
		{"a backup whose deletion is being recorded", ManifestName(2), true},
		{"a deleted backup whose decision is void", ManifestName(3), false},
		{"a decision in force", x.scope + "0000000000001-00", true},
		{"a decision of an earlier claim", deletions + "000001-a-0/0000000000001-00", false},
		{"a user's file", "notes.txt", true},
	} {
		if got := x.explains(c.name); got != c.explained {
			t.Errorf("%s: got explained %t, want %t", c.what, got, c.explained)
		}
	}
}
