package catalog

import (
	"maps"
	"testing"

	"millrace/internal/base/level"
	"millrace/net/wire"
)

// TestUses passes each command through its encoding, and each image through a checkpoint.
func TestUses(t *testing.T) {
	a, b, copied := ID{1}, ID{2}, ID{3}
	create := func(id ID, name string) CreateTopic {
		return CreateTopic{ID: id, Name: name, Partitions: 1, Replication: 1}
	}
	declare := func(prefix string) Command { return SetNamespace{Namespace{Prefix: prefix, Owner: "o"}} }
	note := func(at int64, id ID, written, read Day) Command {
		return NoteUses{at, []TopicUse{{id, UseDays{written, read}}}}
	}
	used, created := Use{UseDays{7, 9}, 100, false}, Use{Since: 400, FromCreation: true}
	image := Empty()
	for n, step := range []struct {
		what    string
		command Command
		want    map[ID]Use
	}{
		{"format", Format{ClusterID: "c", Level: level.Thirteen}, nil},
		{"register", RegisterBroker{Node: 1, Directory: ID{1}}, nil},
		{"a topic without namespaces", create(a, "a"), nil},
		{"a use without namespaces", note(50, a, 1, 1), nil},
		{"the first namespace", declare("x"), map[ID]Use{a: {}}},
		{"a write", note(100, a, 7, 0), map[ID]Use{a: {UseDays{7, 0}, 100, false}}},
		{"a read, and an older write", note(200, a, 6, 9), map[ID]Use{a: used}},
		{"a second namespace", declare("y"), map[ID]Use{a: used}},
		{"a new topic", create(b, "b"), map[ID]Use{a: used, b: {FromCreation: true}}},
		{"its date", NoteUses{At: 400}, map[ID]Use{a: used, b: created}},
		{"a deletion that can be undone", SoftDeleteTopic{Name: "a"}, map[ID]Use{a: used, b: created}},
		{"a final deletion", DeleteTopic{Name: "b"}, map[ID]Use{a: used}},
		{"a late use of that topic", note(500, b, 9, 9), map[ID]Use{a: used}},
		{"a mirrored topic", BeginImport{Topic: create(copied, "c")}, map[ID]Use{a: used, copied: {}}},
		{"one namespace less", DeleteNamespace{"x"}, map[ID]Use{a: used, copied: {}}},
		{"no namespace", DeleteNamespace{"y"}, nil},
		{"a namespace after the gap", declare("x"), map[ID]Use{a: {}, copied: {}}},
	} {
		command, err := DecodeCommand(Encode(step.command, image.Level()), level.Newest)
		if err != nil {
			t.Fatalf("%s: %v", step.what, err)
		}
		next, result := Apply(image, uint64(n+1), command)
		if result.Error != wire.ErrNone {
			t.Fatalf("%s: got %v (%s), want success", step.what, result.Error, result.Message)
		}
		if image, err = Restore(Records(Empty(), next), level.Newest); err != nil {
			t.Fatalf("%s: %v", step.what, err)
		}
		undated := false
		for _, use := range step.want {
			undated = undated || use.Since == 0
		}
		if got := maps.Collect(image.Uses.All); !maps.Equal(got, step.want) || image.HasUndatedUses() != undated {
			t.Fatalf("%s: got %v (undated: %t), want %v", step.what, got, image.HasUndatedUses(), step.want)
		}
	}
}
