package schemas

import (
	"fmt"
	"testing"
)

// foreignLog has the variations that other registries write.
var foreignLog = [][2]string{
	{`{"subject":null,"magic":0,"keytype":"CONFIG"}`, `{"compatibilityLevel":"FULL"}`},
	{`{"subject":"a","version":1,"magic":1,"keytype":"SCHEMA"}`, `{"subject":"a","version":1,"id":1,"schema":"one","deleted":false}`},
	{`{"keytype":"SCHEMA","subject":"b","version":1,"magic":1}`, `{"id":1,"schema":"another text","metadata":null}`},
	{`{"keytype":"SCHEMA","subject":"gone","version":1,"magic":1}`, `{"id":9,"schema":"nine","deleted":true}`},
	{`{"keytype":"SCHEMA","subject":"gone","version":1,"magic":1}`, ``},
	{`{"keytype":"SCHEMA","subject":"c","version":1,"magic":1,"seq":5,"node":0}`, `{"id":2,"schema":"winner"}`},
	{`{"keytype":"SCHEMA","subject":"c","version":1,"magic":1,"seq":5,"node":1}`, `{"id":2,"schema":"loser"}`},
	{`not JSON`, `{}`},
}

func foreignImage() *Image {
	m := &Image{}
	for i, r := range foreignLog {
		m = m.Apply(int64(i), Record{[]byte(r[0]), []byte(r[1])})
	}
	return m
}

func TestLogOfOtherRegistries(t *testing.T) {
	m := foreignImage()
	unreadable, _ := m.Unreadable()
	config, _ := m.SetConfig("", Config{Level: None})
	_, added, _ := m.Register("new", Candidate{Type: Avro, Text: "<new>"})
	for _, c := range []struct{ what, got, want string }{
		{"level", string(m.Config("a").Level), "FULL"},
		{"id with two texts", m.Find("", 1).Text, "one"},
		{"one sequence number twice", m.Find("", 2).Text, "winner"},
		{"deleted with an empty value", fmt.Sprint(m.Find("", 9)), "<nil>"},
		{"missing tombstones", fmt.Sprintf("%s", m.MissingTombstones()), "[{" + foreignLog[4][0] + " }]"},
		{"unreadable records", fmt.Sprint(unreadable), "1"},
		{"key of a change", string(config[0].Key), foreignLog[0][0]},
		{"new record", fmt.Sprintf("%s", added),
			`[{{"keytype":"SCHEMA","subject":"new","version":1,"magic":1} {"subject":"new","version":1,"id":10,"schema":"<new>","deleted":false}}]`},
	} {
		if c.got != c.want {
			t.Errorf("%s: got %s, want %s", c.what, c.got, c.want)
		}
	}
}

func TestValidationDoesNotAllocate(t *testing.T) {
	m := foreignImage()
	guid := m.Find("", 1).GUID
	allocations := testing.AllocsPerRun(10, func() {
		if m.VersionByID("a", 1) == nil || m.VersionByGUID("a", guid) == nil || m.VersionByID("a", 2) != nil {
			t.Error("want subject a to have id 1 and its GUID, and not id 2")
		}
	})
	if allocations != 0 {
		t.Errorf("%v allocations, want 0", allocations)
	}
}

func FuzzApply(f *testing.F) {
	for _, r := range foreignLog {
		f.Add([]byte(r[0]), []byte(r[1]))
	}
	base := foreignImage()
	f.Fuzz(func(t *testing.T, key, value []byte) {
		m := base.Apply(100, Record{key, value})
		for v := range m.WithPrefix("") {
			again := m.Apply(101, m.putVersion(v)).version(v.Subject, v.Number)
			if again == nil || again.Digest != v.Digest || m.Schema(v.Context, v.ID) == nil {
				t.Errorf("version %+v is %+v after it was written again, want it unchanged and served", v, again)
			}
		}
	})
}
