package osfile

import (
	"net/url"
	"path/filepath"
	"testing"
)

func TestEscapeName(t *testing.T) {
	for name, want := range map[string]string{
		"topics/orders/0001.json": "topics/orders/0001.json",
		"topics/CONSOLE/com10/":   "topics/CONSOLE/com10/",
		"topics/CON/1":            "topics/\uf043ON/1",
		"nul.txt":                 "\uf06eul.txt",
		"Lpt1 .a":                 "\uf04cpt1 .a",
		"a:b/c?":                  "a\uf03ab/c\uf03f",
		"dot./space ":             "dot\uf02e/space\uf020",
	} {
		got := EscapeName(name)
		if got != want {
			t.Errorf("EscapeName(%q): got %+q, want %+q", name, got, want)
		}
		if back := UnescapeName(got); back != name {
			t.Errorf("UnescapeName(%+q): got %q, want %q", got, back, name)
		}
	}
}

func TestURLNamesItsPath(t *testing.T) {
	want, err := filepath.Abs(filepath.Join("My Data", "100% #1"))
	if err != nil {
		t.Fatal(err)
	}
	u, err := url.Parse(URL(want))
	if err != nil {
		t.Fatal(err)
	}
	if got := PathOf(u); got != want || u.Host != "" {
		t.Errorf("%s: got host %q and path %q, want no host and %q", u, u.Host, got, want)
	}
}
