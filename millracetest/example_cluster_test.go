package millracetest_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"pgregory.net/rapid"

	"millrace"
	"millrace/millracetest"
)

var _ millracetest.TB = (*rapid.T)(nil)

func connect(t *testing.T, cluster *millracetest.Cluster, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(cluster.ClientOptions(options...), kgo.DefaultProduceTopic("orders"))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func write(t *testing.T, client *kgo.Client, order string) {
	t.Helper()
	if err := client.ProduceSync(t.Context(), kgo.StringRecord(order)).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func expect(t *testing.T, client *kgo.Client, want ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	var got []string
	for len(got) < len(want) && ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
}

// TestClusterFailover kills a leader. The client connects by TCP.
func TestClusterFailover(t *testing.T) {
	cluster := millracetest.NewCluster(t, 3)
	cluster.Topic("orders", 1)
	client := connect(t, cluster, kgo.ConsumeTopics("orders"), kgo.MetadataMinAge(50*time.Millisecond))
	write(t, client, "2 apples")
	cluster.Kill(cluster.Leader("orders", 0))
	write(t, client, "1 pear")
	expect(t, client, "2 apples", "1 pear")

	cluster.Recover()
	for _, url := range append(cluster.RegistryURLs(), cluster.RegistryURL()) {
		response, err := http.Get(url + "/subjects")
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != http.StatusOK {
			t.Errorf("GET %s/subjects: got %s, want 200", url, response.Status)
		}
	}
}

// TestSessionTimeout lets a consumer die while its coordinator loses power. Another takes over after the session timeout of 45
// seconds, which takes no real time.
func TestSessionTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := millracetest.NewCluster(t, 3)
		cluster.Topic("orders", 1)
		group := []kgo.Opt{kgo.ConsumerGroup("shop"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit()}
		first := connect(t, cluster, append(group, kgo.ClientID("first"))...)
		write(t, first, "2 apples")
		expect(t, first, "2 apples")
		if err := first.CommitUncommittedOffsets(t.Context()); err != nil {
			t.Fatal(err)
		}

		cluster.Inject(millracetest.Rule{ClientID: "first", Action: millracetest.DropRequest})
		cluster.PowerOff(cluster.GroupCoordinator("shop"))
		began := time.Now()

		second := connect(t, cluster, group...)
		write(t, second, "1 pear")
		expect(t, second, "1 pear")
		if waited := time.Since(began); waited < 45*time.Second {
			t.Errorf("the second consumer took over after %v, want the session timeout of 45s", waited)
		}
	})
}

// TestLostResponse shows the duplicate that a producer without idempotence writes.
func TestLostResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := millracetest.NewCluster(t, 1)
		cluster.Topic("orders", 1)
		lost := cluster.Inject(millracetest.Rule{API: "Produce", Action: millracetest.DropResponse, Times: 1})
		client := connect(t, cluster, kgo.ConsumeTopics("orders"), kgo.DisableIdempotentWrite())
		write(t, client, "2 apples")
		expect(t, client, "2 apples", "2 apples")
		if lost.Hits() != 1 {
			t.Errorf("the rule hit %d requests, want 1", lost.Hits())
		}
	})
}

func TestKillDoesNotWaitForDelayedResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := millracetest.NewCluster(t, 3)
		cluster.Topic("orders", 1)
		cluster.Inject(millracetest.Rule{API: "Produce", Delay: time.Hour})
		connect(t, cluster).Produce(t.Context(), kgo.StringRecord("2 apples"), nil)
		time.Sleep(time.Second)
		began := time.Now()
		cluster.PowerOff()
		if took := time.Since(began); took > time.Second {
			t.Errorf("killing the brokers took %v of virtual time, want at most 1s", took)
		}
	})
}

// fatal turns the failure of a test into a panic with its message.
type fatal struct{ *testing.T }

func (fatal) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

func TestMistakesFailTheTest(t *testing.T) {
	with := func(option func(*millrace.Options)) func(fatal) {
		return func(t fatal) { millracetest.NewInMemoryCluster(t, 3, option) }
	}
	for want, mistake := range map[string]func(fatal){
		"1, 3 or 5 brokers, not 2":   func(t fatal) { millracetest.NewCluster(t, 2) },
		"there is no broker 2":       func(t fatal) { millracetest.NewCluster(t, 1).Kill(2) },
		"UNKNOWN_TOPIC_OR_PARTITION": func(t fatal) { millracetest.NewCluster(t, 1).Leader("missing", 0) },
		"unknown API":                func(t fatal) { millracetest.NewCluster(t, 1).Inject(millracetest.Rule{API: "Send", Delay: 1}) },
		"no Schema Registry":         func(t fatal) { millracetest.NewCluster(t, 1).RegistryURL() },
		"Listen itself":              with(func(o *millrace.Options) { o.Listen = "127.0.0.1:0" }),
		"cannot serve HTTP":          with(func(o *millrace.Options) { o.HTTP.Listen = "127.0.0.1:0" }),
		"num.partitions":             with(func(o *millrace.Options) { o.Properties["num.partitions"] = "many" }),
	} {
		synctest.Test(t, func(t *testing.T) {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("got the failure %q, want one with %q", got, want)
				}
			}()
			mistake(fatal{t})
		})
	}
}
