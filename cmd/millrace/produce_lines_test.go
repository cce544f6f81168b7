package main

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

// TestProduceStoresOrRefusesDoubtfulInput gives each input as a pipe and as a file.
func TestProduceStoresOrRefusesDoubtfulInput(t *testing.T) {
	c, b := searchedBroker(t)
	const onlyCR, binaryCR, noValue = "!end in CR alone", "!is not UTF-8 text", `!has no "value"`
	const keyed, asJSON = "--key-delimiter=,", "--format=json"
	for i, test := range []struct {
		flag, input string
		// piped has the records as KEY=VALUE|, or a refusal after "!". filed is "" if it is the same.
		piped, filed string
	}{
		{"", "a\r\nb\r\n", "=a|=b|", ""},
		{"", "a\nb\r\n", "=a|=b|", ""},
		{"", "a\rb\r", onlyCR, ""},
		{"", "a\rb\n", onlyCR, ""},
		{"", "a\rb\nc\n", "=a\rb|=c|", ""},
		{"", "\x00\ra\n", "=\x00\ra|", ""},
		{"", "\x00\r\n\x01\n", binaryCR, ""},
		{"", "\xe4\r\nb\r\nc", binaryCR, "=\xe4|=b|=c|"},
		{"--keep-cr", "\x00\r\na\r\nb\rc", "=\x00\r|=a\r|=b\rc|", ""},
		{"--format=hex", "61\r\n\r\n", "=a|=|", ""},
		{"--format=base64", "YWJj\rYWJj\r", onlyCR, ""},
		{keyed, "a,1\r\n\r\n,\n\n", "a=1|=|", ""},
		{keyed, `"Smith, Anna",1`, "!quoted key", ""},
		{keyed, `"Smith ""A"", Anna",1`, "!quoted key", ""},
		{keyed, `"a",{"b":"c,d"}` + "\n" + `5" disk,"x"`, `"a"={"b":"c,d"}|5" disk="x"|`, ""},
		{keyed, `{"a":1,"b":","},[1,2]` + "\n[a,b", `{"a":1,"b":","}=[1,2]|[a=b|`, ""},
		{asJSON, `{"key":"a"}`, noValue, ""},
		{asJSON, `{"headers":[{"name":"a","value":"b"}]}`, noValue, ""},
		{asJSON, `{"key":"a","value":null}` + "\r\n" + `{"valueBase64":""}` + "\r\n", "a=|=|", ""},
	} {
		for j, source := range []string{"--file=", "--file=" + saved(t, test.input)} {
			topic, want := fmt.Sprint("t", i, "-", j), []string{test.piped, cmp.Or(test.filed, test.piped)}[j]
			c.Topic(topic, 1)
			r := millrace(test.input, "produce", topic, cmp.Or(test.flag, "--format=text"), source, "-b", b.Listen)
			stored := b.ask("consume --from-beginning --until-end --format %k=%v| " + topic).out
			stored = strings.ReplaceAll(stored, "|\n", "|")
			wantsNote := j == 1 && strings.HasPrefix(test.input, "\x00") // it may be UTF-16
			noted := strings.Contains(r.err, "first line has a NUL byte")
			right := r.code == cli.ExitOK && noted == wantsNote && (noted || r.err == "") && stored == want
			if refusal, refused := strings.CutPrefix(want, "!"); refused {
				right = r.code == cli.ExitFailed && strings.Contains(r.err, refusal) && stored == ""
			}
			if !right {
				t.Errorf("%q %s: got %+v and the records %q, want %q", test.input, source, r, stored, want)
			}
		}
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
