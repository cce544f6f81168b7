package main

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"millrace/cmd/millrace/internal/cli"
)

// TestProduceFiles writes files as editors save them.
func TestProduceFiles(t *testing.T) {
	at := "--brokers=" + testBroker(t)
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String("k:ä\r\nl:b\r\n")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, text, want string // records end in |
		flags            []string
	}{
		{"crlf", "one\r\ntwo\r\n", "one|two|", nil},
		{"crlf without a last end", "one\r\ntwo", "one|two|", nil},
		{"one line has CRLF", "one\r\ntwo\n", "one|two|", nil},
		{"a CR at the end only", "one\ntwo\r", "one|two|", nil},
		{"an empty line of CRLF", "one\r\n\r\n", "one||", nil},
		{"a mark", "\xef\xbb\xbfk:one\n", "k=one|", []string{"--key-delimiter=:"}},
		{"UTF-16", utf16, "k=ä|l=b|", []string{"--key-delimiter=:"}},
		{"whole", "\xef\xbb\xbfone\r\ntwo\r\n", "\xef\xbb\xbfone\r\ntwo\r\n|", []string{"--whole"}},
		{"other bytes", "\xe4\xff\n\x00\n", "\xe4\xff|\x00|", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			topic, file := testTopic(t), filepath.Join(t.TempDir(), "file")
			if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}
			topic = strings.ReplaceAll(topic, " ", "-")
			format := "%v|"
			if len(c.flags) > 0 && !strings.HasPrefix(c.flags[0], "--whole") {
				format = "%k=%v|"
			}
			if r := millrace("", append([]string{"produce", topic, "--file", file, "--partition", "0", at}, c.flags...)...); r.code != cli.ExitOK {
				t.Fatalf("%+v", r)
			}
			r := millrace("", "consume", topic, "--from-beginning", "--until-end", "--format", format, at)
			if got := strings.ReplaceAll(r.out, "|\n", "|"); got != c.want {
				t.Errorf("%q, want %q", got, c.want)
			}
		})
	}
}

func TestProducePipeKeepsItsBytes(t *testing.T) {
	at := "--brokers=" + testBroker(t)
	for i, line := range []string{"\xff\xfea\x00b", "\xef\xbb\xbfa", "a\x00b\x00c\x00"} {
		topic := testTopic(t) + strconv.Itoa(i)
		if r := millrace(line+"\n", "produce", topic, at); r.code != cli.ExitOK {
			t.Fatalf("%q: got %+v, want success", line, r)
		}
		if r := millrace("", "consume", topic, "--from-beginning", "--until-end", at); r.out != line+"\n" {
			t.Errorf("got %q, want %q", r.out, line+"\n")
		}
	}
}

func TestProduceEncodedInput(t *testing.T) {
	at, topic := "--brokers="+testBroker(t), testTopic(t)
	millrace("\xef\xbb\xbf6162\n", "produce", topic, "-f", "hex", at).wantOutput(t, "wrote 1 record")
	if r := millrace("\xef\xbb\xbfa\n", "produce", topic, at); !strings.Contains(r.err, "byte-order mark") {
		t.Errorf("a pipe with a mark: got %+v, want a warning", r)
	}
	millrace("{\x00}\x00\n\x00", "produce", topic, "-f", "json", at).wantError(t, cli.ExitFailed, "UTF-16 without")
	millrace("", "produce", topic, "--file", saved(t, "\xff\xfe\x00\x00a\x00\x00\x00"), at).wantError(t, cli.ExitFailed, "UTF-32")
}

// TestProduceBadLine finds the bad line of a file before anything is written, and of a pipe where to go on.
func TestProduceBadLine(t *testing.T) {
	at, topic := "--brokers="+testBroker(t), testTopic(t)
	millrace("", "topic", "create", topic, "--partitions", "1", "--config", "max.message.bytes=1000", at)
	file := filepath.Join(t.TempDir(), "file")
	produce := []string{"produce", topic, "--key-delimiter", ":", at}
	for text, words := range map[string]string{
		"a:1\nb:2\nno delimiter\nc:3\n":                   "line 3 of " + file + ": no key delimiter",
		"a:1\nb:" + strings.Repeat("x", 2000) + "\nc:3\n": "line 2 of " + file + ": 2001 bytes exceed the max.message.bytes",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		millrace("", append(produce, "--file", file)...).wantError(t, cli.ExitFailed, words, "nothing was written")
	}
	millrace("", "consume", topic, "--from-beginning", "--until-end", at).want(t, cli.ExitOK, "")

	r := millrace("a:1\nb:2\nno delimiter\nc:3\n", produce...)
	r.wantError(t, cli.ExitFailed, "no key delimiter", "resume from line 3: all earlier lines were written\n")
	if r := millrace("a:1\nbad\n", append(produce, "--json")...); !strings.Contains(r.out, `"nextLine":2`) {
		t.Errorf("%+v", r)
	}
	millrace("", "consume", topic, "--from-beginning", "--until-end", at).want(t, cli.ExitOK, "1\n2\n1\n")
	millrace("a:1\nb:"+strings.Repeat("x", 2000)+"\n", produce...).wantError(t, cli.ExitRefused, "max.message.bytes", "resume from line 2")
}
