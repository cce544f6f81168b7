//go:build unix

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TestGrowingTour types the commands of docs/scaling-walkthrough.md into one shell, word for word but for the ports, while a producer writes.
// What was acknowledged is read back once after each stage. A command that shows a state is repeated until that is the page's.
func TestGrowingTour(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it waits until a dead broker is missed")
	}
	dir := t.TempDir()
	writeScript(t, filepath.Join(dir, "bin", "millrace"), selfScript(t))
	first := freePorts(t, 5)
	var ports, brokers []string
	for i := range 5 {
		ports = append(ports, fmt.Sprintf(":%d", 9092+i), fmt.Sprintf(":%d", first+i))
		brokers = append(brokers, fmt.Sprintf("127.0.0.1:%d", first+i))
	}
	mapped := strings.NewReplacer(ports...)
	sh := startShell(t, dir, "PATH="+filepath.Join(dir, "bin")+":"+os.Getenv("PATH"), "MILLRACE_BROKERS="+brokers[0], "MILLRACE_HTTP=127.0.0.1:0")
	sh.run("exec 2>&1")

	steps := readTour(t, "docs/scaling-walkthrough.md", "Next steps")
	var w *witness
	var killed time.Time
	for i, step := range steps {
		step.command, step.output = mapped.Replace(step.command), mapped.Replace(step.output)
		if strings.HasPrefix(step.command, "kill -9") {
			killed = time.Now()
		}
		typeStep(t, sh, step, killed)
		if i+1 < len(steps) && steps[i+1].heading == step.heading {
			continue
		}
		if w == nil {
			w = watch(t, brokers[:1])
		}
		w.readBack(t, step.heading)
	}
	w.end(t)
	if len(steps) < 25 {
		t.Errorf("the page has %d commands", len(steps))
	}
}

// showsState are the commands that are repeated.
var showsState = regexp.MustCompile(
	`^millrace (cluster (describe|health)|balance (status|explain)|move list|topic describe|namespace usage)`)

// fencingNote is printed only while the killed broker is not fenced yet.
const fencingNote = "broker 3 is unreachable; waiting until the cluster fences it\n"

// earliestFencing is the session timeout less one heartbeat interval.
const earliestFencing = 6 * time.Second

// typeStep types a command and waits until it has printed what the page has. killed is when a broker was last killed.
func typeStep(t *testing.T, sh *shell, step tourStep, killed time.Time) {
	t.Helper()
	began, want := time.Now(), resembling(step.output)
	for {
		typed := sh.enter(step.command)
		printed := func() string { return withoutLog(typed.printed()) }
		eventually(t, step.command, func() bool {
			return typed.returned() && (!strings.HasSuffix(step.command, "&") || want.MatchString(printed()))
		})
		if time.Since(killed) > earliestFencing && !strings.Contains(printed(), fencingNote) {
			want = resembling(strings.Replace(step.output, fencingNote, "", 1))
		}
		if want.MatchString(printed()) {
			t.Logf("%5.1fs %s", time.Since(began).Seconds(), step.command)
			return
		}
		if !showsState.MatchString(step.command) || time.Since(began) > hang {
			t.Fatalf("%s\nprints:\n%s\nthe page has:\n%s", step.command, printed(), step.output)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// withoutLog leaves out what brokers and the shell say meanwhile, and the warning that the disk of this machine is filling up.
func withoutLog(text string) string {
	text = regexp.MustCompile(`(?m)^warning: the disk of broker \d+ is \d+% full\n(  .*\n)*`).ReplaceAllString(text, "")
	return regexp.MustCompile(`(?m)^(time=|stopping: |millrace: console at |bash: line ).*\n`).ReplaceAllString(text, "")
}

// resembling finds what is printed as a page has it. There … stands for anything, and for any lines when it is one.
func resembling(page string) *regexp.Regexp {
	var pattern strings.Builder
	for line := range strings.Lines(page) {
		if strings.TrimSpace(line) == "…" {
			pattern.WriteString(`(.*\n)*`)
			continue
		}
		words := strings.Fields(regexp.QuoteMeta(line))
		pattern.WriteString(` *` + strings.ReplaceAll(strings.Join(words, ` +`), "…", `.*`) + ` *\n`)
	}
	return regexp.MustCompile(`^` + pattern.String() + `$`)
}

// witness writes numbers to the page's topic, one after the other, and knows which were acknowledged.
type witness struct {
	brokers []string
	client  *kgo.Client
	stop    context.CancelFunc
	ended   chan error
	// acknowledged is sent whenever somebody asks.
	acknowledged chan int
}

func watch(t *testing.T, brokers []string) *witness {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.DefaultProduceTopic("orders"), kgo.MetadataMinAge(50*time.Millisecond),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	ctx, stop := context.WithCancel(t.Context())
	w := &witness{brokers: brokers, client: client, stop: stop, ended: make(chan error, 1), acknowledged: make(chan int)}
	go func() {
		pace := time.NewTicker(5 * time.Millisecond)
		defer pace.Stop()
		for n := 0; ; {
			select {
			case <-ctx.Done():
				w.ended <- nil
				return
			case w.acknowledged <- n:
			case <-pace.C:
				// The context of the test, not of the loop: what is under way is always acknowledged.
				if err := client.ProduceSync(t.Context(), kgo.StringRecord(fmt.Sprintf("during %d", n+1))).FirstErr(); err != nil {
					w.ended <- err
					close(w.acknowledged)
					return
				}
				n++
			}
		}
	}()
	return w
}

// readBack reads the topic from its beginning to its end of now. The page's thousand records and what was acknowledged are there, once
// each, and the page's group has the offsets that it committed.
func (w *witness) readBack(t *testing.T, stage string) {
	t.Helper()
	acknowledged, writes := <-w.acknowledged
	if !writes {
		t.Fatalf("%s: the producer has failed: %v", stage, <-w.ended)
	}
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	defer cancel()
	admin := kadm.NewClient(w.client)
	ends, err := admin.ListEndOffsets(ctx, "orders")
	if err != nil || ends.Error() != nil {
		t.Fatal(stage, err, ends.Error())
	}
	left, from := map[int32]int64{}, map[int32]kgo.Offset{}
	ends.Each(func(o kadm.ListedOffset) {
		from[o.Partition] = kgo.NewOffset().AtStart()
		if o.Offset > 0 {
			left[o.Partition] = o.Offset
		}
	})
	reader, err := kgo.NewClient(kgo.SeedBrokers(w.brokers...), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": from}))
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	seen := map[string]int{}
	for len(left) > 0 {
		fetches := reader.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("%s: not all can be read: %v are the ends of what is missing; %v", stage, left, fetches.Err())
		}
		fetches.EachRecord(func(r *kgo.Record) {
			seen[string(r.Value)]++
			if r.Offset+1 >= left[r.Partition] {
				delete(left, r.Partition)
			}
		})
	}
	for value, times := range seen {
		if times > 1 {
			t.Errorf("%s: %q is there %d times", stage, value, times)
		}
	}
	for n := range 1000 + acknowledged {
		value := strconv.Itoa(n + 1)
		if n >= 1000 {
			value = fmt.Sprintf("during %d", n-999)
		}
		if seen[value] == 0 {
			t.Errorf("%s: %q is lost", stage, value)
		}
	}
	committed, err := admin.FetchOffsets(ctx, "billing")
	total := int64(0)
	committed.Each(func(o kadm.OffsetResponse) { total += max(o.At, 0) })
	if err != nil || total != 1000 {
		t.Errorf("%s: the group has %d records behind it, %v", stage, total, err)
	}
	t.Logf("after %q: %d records, %d of them written meanwhile", stage, len(seen), acknowledged)
}

// end ends the producer and reads everything once more.
func (w *witness) end(t *testing.T) {
	t.Helper()
	w.readBack(t, "the end")
	w.stop()
	if err := <-w.ended; err != nil {
		t.Error(err)
	}
}
