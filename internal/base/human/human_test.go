package human

import (
	"slices"
	"testing"
	"time"
)

func TestParseTimes(t *testing.T) {
	for text, want := range map[string]string{"P1DT2H30M": "26h30m0s", "PT1.5S": "1.5s", "90m": "1h30m0s", "P2D": "48h0m0s"} {
		if d, err := ParseDuration(text); err != nil || d.String() != want {
			t.Errorf("%s is %v, %v", text, d, err)
		}
	}
	for _, text := range []string{"P", "PT", "P1M", "-1h", "", "P999999999999D", "1"} {
		if d, err := ParseDuration(text); err == nil {
			t.Errorf("%q is taken for %v", text, d)
		}
	}
	for _, text := range []string{"2026-11-22T08:00:00.000", "2026-11-22T08:00:00Z", "2026-11-22T09:00:00.000+01:00", "2026-11-22T08:00"} {
		if at, err := ParseTime(text, time.Now()); err != nil || !at.Equal(time.Date(2026, 11, 22, 8, 0, 0, 0, time.UTC)) {
			t.Errorf("%s is %v, %v", text, at, err)
		}
	}
}

func TestEscape(t *testing.T) {
	for text, want := range map[string]string{
		"plain, größer 日本": "plain, größer 日本", "a\x1b[31mb": `a\u001b[31mb`, "\u009b\x7f\r": `\u009b\u007f\u000d`,
		"a\x9b\xff": `a\x9b\xff`, "\u202eabc": `\u202eabc`, "a\n\tb": `a\u000a\u0009b`, "\ufffd": "\ufffd",
	} {
		if got := OneLine(text); got != want {
			t.Errorf("%q is printed as %q, want %q", text, got, want)
		}
	}
}

func TestRates(t *testing.T) {
	for text, want := range map[string]float64{"10": 10, "10MB": 1e7, "1.5MiB": 1.5 * (1 << 20), "500kb": 5e5, "2 GB": 2e9} {
		if got, err := ParseRate(text, true); err != nil || got != want {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "0", "-1", "MB", "10XB", "nan", "inf", "1e300", "10 apples"} {
		if got, err := ParseRate(text, true); err == nil {
			t.Errorf("%q is read as %v", text, got)
		}
	}
	if _, err := ParseRate("5MB", false); err == nil {
		t.Error("a percentage has a unit of bytes")
	}
	all := []string{ByteRate(1e7), ByteRate(1.5 * (1 << 20)), ByteRate(1), ByteRate(1234567)}
	if want := []string{"10 MB/s", "1.5 MiB/s", "1 B/s", "1234567 B/s"}; !slices.Equal(all, want) {
		t.Errorf("%q, want %q", all, want)
	}
}

func TestQuoting(t *testing.T) {
	for text, want := range map[string]string{
		"billing-2": "billing-2", "": "''", "a b": "'a b'", "$(ls)": "'$(ls)'", "it's": `'it'\''s'`, "-x": "-- -x", "-x y": "-- '-x y'", "a\nb": "ID",
	} {
		if got := ShellArgument(text, "ID"); got != want {
			t.Errorf("%q is given as %s, want %s", text, got, want)
		}
	}
	for text, want := range map[string]string{"billing-2": "billing-2", "": `""`, "a b": `"a b"`, "\x1b[2J": `"\x1b[2J"`} {
		if got := Printable(text); got != want {
			t.Errorf("%q is shown as %s, want %s", text, got, want)
		}
	}
}

func TestParseTimeRefusesAPlusBeforeAnAge(t *testing.T) {
	for text, valid := range map[string]bool{
		"+1h": false, "-+1h": false, "+2d": false, "-1h": true, "+058054-01-02": true, "2026-01-02T03:04+01:00": true,
	} {
		if got, err := ParseTime(text, time.Now()); (err == nil) != valid {
			t.Errorf("%s: got %v, %v, want it to be valid: %v", text, got, err, valid)
		}
	}
}
