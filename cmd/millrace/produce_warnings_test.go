package main

import (
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

// TestProduceWarnsOfDoubtfulInput checks that such input keeps its meaning, and gets one warning.
func TestProduceWarnsOfDoubtfulInput(t *testing.T) {
	at := "--brokers=" + testBroker(t)
	const trailingCR, onlyCR, noValue = "ends in a carriage return", "only LF ends a record", `has no "value"`
	for _, c := range []struct {
		format, input string
		// The records are lengths of values. A warning of "" means none.
		piped, pipeWarning, filed, fileWarning string
	}{
		{"text", "a\nb\n", "1 1", "", "1 1", ""},
		{"text", "a\r\nb\r\n", "2 2", "line 1 " + trailingCR, "1 1", ""},
		{"text", "a\nb\r\n", "1 2", "line 2 " + trailingCR, "1 2", "line 2 " + trailingCR},
		{"text", "a\rb\r", "4", onlyCR, "4", onlyCR},
		{"text", "a\rb\n", "3", onlyCR, "3", onlyCR},
		{"hex", "00\r\n01\r\n", "1 1", "", "1 1", ""},
		{"json", `{"key":"a"}` + "\n" + `{"key":"b"}`, "-1 -1", noValue, "-1 -1", noValue},
		{"json", `{}`, "-1", noValue, "-1", noValue},
		{"json", `{"headers":[{"name":"a","value":"b"}]}`, "-1", noValue, "-1", noValue},
		{"json", `{"value":null}` + "\r\n" + `{"valueBase64":""}` + "\r\n", "-1 0", "", "-1 0", ""},
	} {
		check := func(source, records, warning string) {
			t.Helper()
			topic := testTopic(t)
			r := millrace(c.input, "produce", topic+":0", "--format", c.format, source, at)
			r.wantError(t, cli.ExitOK, warning)
			if got, want := strings.Count(r.err, "warning"), min(len(warning), 1); got != want {
				t.Errorf("%q %s: got %q, want %d warnings", c.input, source, r.err, want)
			}
			stored := millrace("", "consume", topic, "--from-beginning", "--until-end", "--format", "%S", at)
			if got := strings.Join(strings.Fields(stored.out), " "); got != records {
				t.Errorf("%q %s: got values of the lengths %s, want %s", c.input, source, got, records)
			}
		}
		check("--file=", c.piped, c.pipeWarning)
		check("--file="+saved(t, c.input), c.filed, c.fileWarning)
	}
}

func TestProduceRefusesJSONThatWouldLoseCharacters(t *testing.T) {
	at, topic := "--brokers="+testBroker(t), testTopic(t)
	for key, want := range map[string]string{"M\xfcller": "is not UTF-8", `M\udcfcller`: "is no character"} {
		file := saved(t, `{"key":"`+key+`","value":"1"}`)
		millrace("", "produce", topic, "--format=json", "--file="+file, at).wantError(t, cli.ExitFailed, want)
	}
	valid := `{"key":"\ud83d\ude00 \\udcfc","value":"1"}`
	millrace(valid, "produce", topic, "--format=json", at).wantError(t, cli.ExitOK, "")
	stored := millrace("", "consume", topic, "--from-beginning", "--until-end", "--format", "%k", at)
	if want := "\U0001F600 \\udcfc\n"; stored.out != want {
		t.Errorf("got the keys %q, want %q", stored.out, want)
	}
}
