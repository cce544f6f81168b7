package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/server/web/webtest"
)

// annLine is a line that both produce and /t take for a copy.
func annLine(offset int, value string, millis int64) string {
	return fmt.Sprintf(`{"offset":%d,"key":"ann","value":%q,"timestamp":%d}`+"\n", offset, value, millis)
}

func TestCopyOfRecordsFromOneMillisecond(t *testing.T) {
	c, b := searchedBroker(t)
	now := daysAgo(0)
	first, second, third := annLine(50, "100", now), annLine(51, "5", now), annLine(52, "7", now)
	for _, way := range []string{"file", "pipe", "http"} {
		c.Topic(way, 1, "cleanup.policy", "compact", "min.compaction.lag.ms", "86400000")
		accepts := func(lines string) bool {
			switch way {
			case "file":
				return b.ask("produce file -f json --file "+saved(t, lines)).code == cli.ExitOK
			case "pipe":
				return millrace(lines, "produce", way, "-f", "json", "-b", b.Listen).code == cli.ExitOK
			}
			return c.Admin().Do("POST", "/t/http", lines, ndjson...).Status == 200
		}
		for _, step := range []struct {
			name, lines string
			want        bool
		}{
			{"the start of a copy", first, true},
			{"its continuation", second, true},
			{"a value that was replaced", first, false},
			{"a value from a lower offset, as after compaction", annLine(0, "3", now), false},
			{"a repetition", first + second, true},
			{"a repetition that goes further", first + second + third, true},
			{"a repetition that stops early", first + second, false},
		} {
			if got := accepts(step.lines); got != step.want {
				t.Errorf("%s, %s: got accepted: %v, want %v", way, step.name, got, step.want)
			}
		}
		b.ask("consume "+way+wholeTopic).want(t, cli.ExitOK, "100\n5\n100\n5\n100\n5\n7\n")
	}
}

func TestRejectedLineMakesUpForNoOlderOne(t *testing.T) {
	c, b := searchedBroker(t)
	c.Topic("t", 1, "cleanup.policy", "compact", "max.message.bytes", "1000", "min.compaction.lag.ms", "864000000")
	b.must(t, "produce t -k ann 5")
	stale := annLine(0, "100", daysAgo(2))
	future, large := annLine(1, "7", daysAgo(-1)), annLine(1, strings.Repeat("x", 2000), daysAgo(0)+60_000)
	pipe := func(lines string) result { return millrace(lines, "produce", "t", "-f", "json", "-b", b.Listen) }
	for _, rejected := range []string{future, large} {
		c.Admin().Do("POST", "/t/t", stale+rejected, ndjson...).Want(409, "record 1: it would replace a newer value")
	}
	pipe(stale+large).wantError(t, cli.ExitFailed, "would replace", "max.message.bytes")
	b.ask("consume t"+wholeTopic).want(t, cli.ExitOK, "5\n")

	// The two lines of ann do not fit one batch, so the broker rejects only the second.
	padding := strings.Repeat("0", 600)
	lines := "\n" + annLine(0, padding, daysAgo(2)) + annLine(1, "7"+padding, daysAgo(-1))
	b.ask("produce t -f json --file "+saved(t, lines)).wantError(t, cli.ExitRefused, "line 3", "nothing was written")
	if r := pipe(lines); r.code == cli.ExitOK || !strings.Contains(r.err, "replaced the newer values of 1 key (line 2)") {
		t.Errorf("got %+v, want a failure that names line 2", r)
	}
}

func TestProduceWithoutTheTopicsLimit(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Secured: true})
	b := &ownBroker{Listen: c.Brokers[0].Addr()}
	user, _ := asRole(t, c, "shop", kmsg.ACLOperationWrite, kmsg.ACLOperationRead)
	var lines strings.Builder
	for i := range 600 {
		fmt.Fprintf(&lines, "%d:%d%s\n", i%7, i, strings.Repeat("x", 1000+i/599*90_000))
	}
	file := " --key-delimiter : --file " + saved(t, lines.String())
	for i, flags := range []string{"", " --acks 1", " -z zstd"} {
		topic := fmt.Sprint("t", i)
		c.Topic(topic, 3, "max.message.bytes", "100000")
		b.ask("produce "+topic+file+flags+user).wantOutput(t, "wrote 600 records")
		next := map[string]int{}
		read := strings.Fields(b.ask("consume " + topic + ` -f %k:%s\n` + wholeTopic + user).out)
		for _, line := range read {
			key, value, _ := strings.Cut(strings.TrimRight(line, "x"), ":")
			if want := fmt.Sprint(int(key[0]-'0') + 7*next[key]); value != want {
				t.Fatalf("%s: got %s for key %s, want %s", flags, value, key, want)
			}
			next[key]++
		}
		if len(read) != 600 {
			t.Errorf("%s: got %d records, want 600", flags, len(read))
		}
	}

	c.Topic("small", 1, "max.message.bytes", "1000")
	r := b.ask("produce small --file " + saved(t, "a\nb\n"+strings.Repeat("x", 2000)+"\nc\n") + user)
	if r.code != cli.ExitRefused || !strings.Contains(r.err, "resume from line 3") {
		t.Errorf("got %+v, want the refusal of line 3", r)
	}
	b.ask("consume small"+wholeTopic+user).want(t, cli.ExitOK, "a\nb\n")
	c.Topic("large", 1, "max.message.bytes", "3000000")
	b.ask("produce large --file "+saved(t, strings.Repeat("x", 2_000_000))+user).wantOutput(t, "wrote 1 record")
}

func TestLongestDelayInANamespace(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	b.must(t, "namespace set logs. --owner x --max-retention 7d", "topic create logs.old -c retention.ms=1000000")
	for _, topic := range []string{"logs.new", "logs.old"} {
		create := "queue create logs.mailer " + topic + " --max-delay "
		b.ask(create+"8d").wantError(t, cli.ExitRefused, "--max-delay can be at most")
		b.must(t, create+"7d", "produce "+topic+" a --delay 6d")
		b.ask("config describe topic "+topic).wantOutput(t, `after\.max\.ms\W+604800000`)
	}
}
