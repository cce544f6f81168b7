package cli

import (
	"testing"
	"time"
)

func TestWrapText(t *testing.T) {
	got := wrapText("one two\nthree four\n\nfive\n  an example stays as it is\nsix seven", 10)
	if want := "one two\nthree four\n\nfive\n  an example stays as it is\nsix seven"; got != want {
		t.Errorf("%q", got)
	}
	if got := wrapText("one two three\nfour", 9); got != "one two\nthree\nfour" {
		t.Errorf("%q", got)
	}
}

func TestProgressLine(t *testing.T) {
	for want, have := range map[string]string{
		"10 s: 500 records, 50/s, 10 s to go": progressLine(10*time.Second, "record", 500, 50, 0.5),
		"10 s: 500 records, 50/s, 5 s to go":  progressLine(10*time.Second, "record", 500, 50, 10./15),
		"3 s: 0 records, 0/s":                 progressLine(3*time.Second, "record", 0, 0, 0),
	} {
		if have != want {
			t.Errorf("%q, want %q", have, want)
		}
	}
}

func TestFirstWord(t *testing.T) {
	for _, c := range []struct {
		arguments []string
		want      string
	}{{nil, ""}, {[]string{"--json"}, ""}, {[]string{"start"}, "start"}, {[]string{"--json", "start", "--data", "d"}, "start"}, {[]string{"topic", "start"}, "topic"}} {
		if got := FirstWord(c.arguments); got != c.want {
			t.Errorf("%q: %q, want %q", c.arguments, got, c.want)
		}
	}
}
