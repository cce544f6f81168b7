package main

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
	"millrace/internal/client/recopy"
)

func TestVerifyFindsATopicThatTheCopyHasCreated(t *testing.T) {
	c, b := searchedBroker(t)
	// This client's cache keeps saying that the topic does not exist.
	k := admin.NewClient(c.Kafka(kgo.MetadataMaxAge(time.Hour), kgo.MetadataMinAge(time.Hour)), time.Minute)
	expiry := recopy.NewExpiry(k, recopy.ReadPolicy(t.Context(), k, "orders"), time.Now())
	_, err := k.Admin.ListTopics(t.Context(), "orders")
	noError(t, err)
	c.Topic("orders", 1)
	b.produceJSON(t, "orders", aged(tenDaysOld...))
	expiry.NoteWritten(0, 0, time.UnixMilli(daysAgo(9)))
	noError(t, expiry.Verify(t.Context()))
}

func TestUnexpiredRecordKeepsOthersOnlyUntilItExpires(t *testing.T) {
	const day = 24 * time.Hour
	c, b := searchedBroker(t)
	c.Topic("written", 1)
	c.Topic("found", 1)
	b.produceJSON(t, "found", aged(5, 2))
	k, now := admin.NewClient(c.Kafka(), time.Minute), time.Now()
	for _, topic := range []string{"written", "found"} {
		ages := recopy.NewExpiry(k, recopy.ReadPolicy(t.Context(), k, topic), now).NewAges()
		add := func(days int) recopy.Step {
			step, err := ages.Add(t.Context(), &kgo.Record{Timestamp: time.UnixMilli(daysAgo(days))})
			noError(t, err)
			return step
		}
		if topic == "written" {
			add(2)
		}
		for _, later := range []time.Duration{0, 3 * day, 6 * day} {
			ages.Advance(now.Add(later))
			if got, want := add(8).Waits, later == 6*day; got != want {
				t.Errorf("%s, %v later: the expired record waits: got %v, want %v", topic, later, got, want)
			}
		}
	}
}

// outlivingInput has a line that is about to expire, and well after its expiry an expired one. On a slow machine the
// first line has already expired, which must be refused too.
func outlivingInput() io.Reader {
	input, lines := io.Pipe()
	go func() {
		const line = `{"offset":0,"value":"v","timestamp":%d}` + "\n"
		_, _ = fmt.Fprintf(lines, line, time.Now().Add(time.Second-7*24*time.Hour).UnixMilli())
		time.Sleep(3 * time.Second)
		_, _ = fmt.Fprintf(lines, line, pastRetention())
		_ = lines.Close()
	}()
	return input
}

// postStream uploads lines to /t, and returns the response as far as it arrives.
func postStream(t *testing.T, url string, lines io.Reader) string {
	response, err := http.Post(url, "application/x-ndjson", lines)
	if err != nil {
		t.Errorf("got %v, want a response", err)
		return ""
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode == http.StatusOK {
		t.Errorf("got the complete response %q with status 200, want a failure", text)
	}
	return string(text)
}

func TestInputOutlivesItsUnexpiredRecord(t *testing.T) {
	c, b := searchedBroker(t)
	c.Topic("piped", 1)
	c.Topic("posted", 1)
	var out, errs strings.Builder
	args := []string{"produce", "piped", "-f", "json", "-b", b.Listen}
	code := run(t.Context(), args, cli.Streams{In: outlivingInput(), Out: &out, Err: &errs})
	result{code, out.String(), errs.String()}.wantError(t, cli.ExitRefused, "may at once delete", expiryRisk)
	if got := postStream(t, c.URL(0)+"/t/posted", outlivingInput()); !strings.Contains(got, expiryRisk) {
		t.Errorf("got the response %q, want %q", got, expiryRisk)
	}
}

func TestUploadFailsIfItsExpiredLinesAreGone(t *testing.T) {
	c, b := searchedBroker(t)
	c.Topic("orders", 1)
	b.must(t, "produce orders new")
	input, lines := io.Pipe()
	done := make(chan string, 1)
	go func() { done <- postStream(t, c.URL(0)+"/t/orders", input) }()
	for _, age := range []int{9, 0} { // the second line is written only after the first was verified
		_, err := io.WriteString(lines, strings.ReplaceAll(aged(age), `{`, `{"offset":0,`))
		noError(t, err)
		b.await(t, readOrders, fmt.Sprintf("\n%d\n", age))
	}
	b.must(t, "topic delete-records orders --before 2 --yes")
	noError(t, lines.Close())
	if got, want := <-done, "already deleted offsets 1 to 1 of partition 0"; !strings.Contains(got, want) {
		t.Errorf("got the response %q, want %q", got, want)
	}
}
