package schemas

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// branch is one history of a registry, with the records that it has written since it diverged.
type branch struct {
	t       *testing.T
	image   *Image
	written []Record
}

func (b *branch) write(records []Record, err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatalf("got %v, want the change to be accepted", err)
	}
	for _, r := range records {
		b.image = b.image.Apply(0, r)
	}
	b.written = append(b.written, records...)
}

func (b *branch) register(subject, text string, references ...Reference) {
	b.t.Helper()
	_, records, err := b.image.Register(subject, Candidate{Type: Avro, Text: text, References: references})
	b.write(records, err)
}

func (b *branch) delete(subject string, permanent bool) {
	b.t.Helper()
	_, records, err := b.image.DeleteSubject(subject, permanent)
	b.write(b.image.RetireIDs(subject, records), err)
}

func (b *branch) skipIDs() { b.write(b.image.RaiseID(AllContexts, 100), nil) }

// diverge returns two histories that share version 1 of subject s, with id 1.
func diverge(t *testing.T) (live, lost *branch) {
	common := &branch{t: t, image: new(Image)}
	common.register("s", "first")
	return &branch{t: t, image: common.image}, &branch{t: t, image: common.image}
}

// summary lists the versions as SUBJECT/VERSION=ID, with ~ after a soft-deleted one, and the references.
func summary(m *Image) string {
	var parts []string
	for v := range m.WithPrefix("") {
		part := fmt.Sprintf("%s/%d=%d", v.Subject, v.Number, v.ID)
		if v.Deleted {
			part += "~"
		}
		for _, r := range v.References {
			part += fmt.Sprintf(">%s/%d", r.Subject, r.Version)
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, " ")
}

var mergeCases = map[string]struct {
	run                func(live, lost *branch)
	want               string
	conflicts, leftOut int
}{
	"only the lost side has registered": {want: "s/1=1 s/2=2", run: func(_, lost *branch) { lost.register("s", "lost") }},
	"both have a version 2": {want: "s/1=1 s/2=101 s/3=2~ s/4=3~", run: func(live, lost *branch) {
		live.skipIDs()
		live.register("s", "live")
		lost.register("s", "lost")
		lost.register("s", "later")
	}},
	"the same schema under two ids": {want: "s/1=1 s/2=101 s/3=2~", run: func(live, lost *branch) {
		live.skipIDs()
		live.register("s", "same")
		lost.register("s", "same")
	}},
	"a reference follows its version": {want: "a/1=3>s/3 s/1=1 s/2=101 s/3=2~", run: func(live, lost *branch) {
		live.skipIDs()
		live.register("s", "live")
		lost.register("s", "lost")
		lost.register("a", "user", Reference{"s", "s", 2})
	}},
	"one id for two schemas": {want: "s/1=1 s/2=2", conflicts: 2, run: func(live, lost *branch) {
		live.register("s", "live")
		lost.register("t", "lost")
		lost.register("u", "user", Reference{"t", "t", 1})
	}},
	"the id of another, deleted schema": {want: "s/1=1", conflicts: 1, run: func(live, lost *branch) {
		live.register("t", "live")
		live.delete("t", false)
		live.delete("t", true)
		lost.register("u", "lost")
	}},
	"a lost deletion is not repeated": {want: "s/1=1", leftOut: 2, run: func(_, lost *branch) {
		lost.delete("s", false)
		lost.delete("s", true)
	}},
	"a deleted subject stays deleted": {want: "s/1=1~ s/2=2~", run: func(live, lost *branch) {
		live.delete("s", false)
		lost.register("s", "lost")
	}},
	"a lost config is not repeated": {want: "s/1=1", leftOut: 1, run: func(_, lost *branch) {
		lost.write([]Record{lost.image.put(recordKey{Kind: kindConfig}, configValue{Level: None})}, nil)
	}},
}

func TestMerge(t *testing.T) {
	for name, test := range mergeCases {
		t.Run(name, func(t *testing.T) {
			live, lost := diverge(t)
			test.run(live, lost)
			g := live.image.Merge(lost.written)
			live.write(g.Records, nil)
			if got := summary(live.image); got != test.want || len(g.Conflicts) != test.conflicts || len(g.LeftOut) != test.leftOut {
				t.Errorf("got %q, %d conflicts and the omissions %q, want %q, %d and %d",
					got, len(g.Conflicts), g.LeftOut, test.want, test.conflicts, test.leftOut)
			}
			for _, v := range g.Added {
				former := lost.image.Schema(v.Context, v.ID)
				if got := live.image.WithGUID(former.GUID); !slices.ContainsFunc(got, func(s *Schema) bool { return s.ID == v.ID }) {
					t.Errorf("got %v for the GUID of id %d, want that id", got, v.ID)
				}
			}
			if got, want := live.image.HighestAnywhere(), lost.image.HighestAnywhere(); got < want {
				t.Errorf("got the highest id %d, want at least %d", got, want)
			}
			if again := live.image.Merge(lost.written); len(again.Records)+len(live.image.Overwritten()) > 0 {
				t.Errorf("got %d records from a second merge and %v overwritten, want none", len(again.Records), live.image.Overwritten())
			}
		})
	}
}

func TestAppendedHistoryIsFoundAndRepaired(t *testing.T) {
	live, lost := diverge(t)
	live.skipIDs()
	live.register("s", "live")
	lost.register("s", "lost")
	live.write(lost.written, nil)
	if got := live.image.Overwritten(); len(got) != 1 || got[0].ID != 101 {
		t.Fatalf("got %v overwritten, want id 101", got)
	}
	live.write(live.image.RestoreOverwritten().Records, nil)
	if got, want := summary(live.image), "s/1=1 s/2=2 s/3=101~"; got != want || len(live.image.Overwritten()) > 0 {
		t.Errorf("got %q with %v overwritten, want %q and none", got, live.image.Overwritten(), want)
	}
}

func TestAppendedHistoryGivesAnIDAnotherSchema(t *testing.T) {
	live, lost := diverge(t)
	live.register("s", "live")
	lost.register("s", "lost")
	live.write(lost.written, nil)
	if got, repair := live.image.Overwritten(), live.image.RestoreOverwritten(); len(got) != 1 || len(repair.Records) > 0 {
		t.Errorf("got %v overwritten and %d records of a repair, want id 2 and none", got, len(repair.Records))
	}
}
