package schemas

import (
	"fmt"
	"strings"
	"testing"
)

func sizedVersion(subject string, version, id, bytes int) Record {
	text := fmt.Sprint(id, strings.Repeat("x", bytes))
	return Record{encode(schemaKey(subject, int32(version))), encode(schemaValue{ID: int32(id), Text: &text})}
}

func shareWith(namespaces ...string) Share {
	return Share{Bytes: 2 << 20, NamespaceOf: func(topic string) string {
		for _, prefix := range namespaces {
			if strings.HasPrefix(topic, prefix) {
				return prefix
			}
		}
		return ""
	}}
}

// fill admits records until one is refused.
func fill(t *testing.T, a *Admission, record func(i int) Record) {
	t.Helper()
	for i := 1; a.Admit(record(i)) == nil; i++ {
		if a.Image.Bytes() > a.Bytes {
			t.Fatalf("got %d bytes admitted, want at most %d", a.Image.Bytes(), a.Bytes)
		}
	}
}

func TestFullShareAdmitsASmallTeam(t *testing.T) {
	subjects := func(format string, bytes int) func(int) Record {
		return func(i int) Record { return sizedVersion(fmt.Sprintf(format, i), 1, i, bytes) }
	}
	versions := func(i int) Record { return sizedVersion("a.b-value", i, i, 5000) }
	for name, c := range map[string]struct {
		share   Share
		record  func(i int) Record
		small   string
		largest string
	}{
		"large subjects":  {shareWith(), subjects("shop.t%d-value", 60_000), "logs.app-value", "begin with 'shop'"},
		"small subjects":  {shareWith(), subjects("shop%d", 10), "logs.app-value", "begin with 'shop'"},
		"contexts":        {shareWith(), subjects(":.c%d:shop.t-value", 10), "logs.app-value", "'shop"},
		"a common word":   {shareWith(), subjects("eu.shop.t%d-value", 60_000), "eu.logs-value", "begin with 'eu'"},
		"a namespace":     {shareWith("eu.shop."), subjects("eu.shop.t%d-value", 10), "eu.logs-value", "'eu.shop.'"},
		"versions":        {shareWith(), versions, "a.c-value", "'a"},
		"one id":          {shareWith(), func(i int) Record { return sizedVersion("shop", i, 1, 5000+i) }, "logs", "'shop'"},
		"one version":     {shareWith(), func(i int) Record { return sizedVersion("shop", 1, i, 5000) }, "logs", "'shop'"},
		"subjects' modes": {shareWith(), func(i int) Record { return modeOf(fmt.Sprint("shop", i)) }, "logs", "'shop'"},
	} {
		a := Admission{Share: c.share, Image: new(Image)}
		fill(t, &a, c.record)
		if got, _ := c.share.Largest(a.Image); !strings.Contains(got, c.largest) || a.Image.Bytes() < a.Bytes*2/3 {
			t.Errorf("%s: got %d bytes, most of %s; want two thirds, and %s", name, a.Image.Bytes(), got, c.largest)
		}
		a = Admission{Share: c.share, Image: a.Image}
		for i := range 5 {
			if err := a.Admit(sizedVersion(c.small, i+1, 1e6+i, 2000)); err != nil {
				t.Errorf("%s: got %v for a small team, want its schema admitted", name, err)
			}
		}
	}
}

func modeOf(subject string) Record {
	return Record{encode(recordKey{Kind: kindMode, Subject: subject}), encode(modeValue{Mode: Import})}
}

func TestVersionsShareTheMemoryOfTheirText(t *testing.T) {
	const text = 100_000
	a, b := sizedVersion("a", 1, 1, text), sizedVersion("b", 1, 1, text)
	m := new(Image)
	for i, step := range []struct {
		Record
		texts int64
	}{{a, 1}, {b, 1}, {a, 1}, {Record{Key: a.Key}, 1}, {Record{Key: b.Key}, 0}} {
		if m = m.Apply(int64(i), step.Record); m.Bytes()/text != step.texts {
			t.Errorf("after record %d: got %d bytes, want %d texts", i, m.Bytes(), step.texts)
		}
	}
	if m.Bytes() > 2*entryBytes {
		t.Errorf("after the deletions: got %d bytes, want only the highest id", m.Bytes())
	}
}

func TestOverfullImageAdmitsWhatRepairsIt(t *testing.T) {
	large := sizedVersion("shop", 1, 1, 3<<20)
	m := new(Image).Apply(0, large)
	for name, records := range map[string][]Record{
		"the same version": {large},
		"a deletion":       m.RetireIDs("shop", []Record{{Key: large.Key}}),
		"a repair":         m.RaiseID(AllContexts, 100),
		"the global mode":  {modeOf("")},
	} {
		a := Admission{Share: shareWith(), Image: m, Decided: true}
		for _, r := range records {
			if err := a.Admit(r); err != nil {
				t.Errorf("%s: got %v, want it admitted", name, err)
			}
		}
	}
}

func TestPendingRecordsCount(t *testing.T) {
	a := Admission{Share: shareWith(), Image: new(Image), Pending: 3 << 19}
	if err := a.Admit(sizedVersion("shop", 1, 1, 10)); err == nil {
		t.Error("got the record admitted, want it refused")
	}
}
