//go:build wasip1

package replay

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace"
	_ "millrace/drivers/all" // it must compile, and is empty
	"millrace/millracetest"
)

func post(t *testing.T, client *http.Client, url, body string) string {
	t.Helper()
	response, err := client.Post(url, "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestRegistryAndOwnServer(t *testing.T) {
	cluster := millracetest.NewCluster(t, 3)
	cluster.Kill(1)
	got := post(t, http.DefaultClient, cluster.RegistryURL()+"/subjects/orders-value/versions", `{"schema":"\"int\""}`)
	if !strings.Contains(got, `"id":1`) {
		t.Errorf("got %s, want the first id", got)
	}
	own := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.Copy(w, r.Body) }))
	defer own.Close()
	if got := post(t, own.Client(), own.URL, "paid"); got != "paid" {
		t.Errorf("got %q, want paid", got)
	}
}

// produce writes a record, and checks its offset.
func produce(t *testing.T, want int64, options ...kgo.Opt) {
	t.Helper()
	client, err := kgo.NewClient(options...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	r, err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic}).First()
	if err != nil || r.Offset != want {
		t.Errorf("got offset %d and %v, want %d", r.Offset, err, want)
	}
}

// A single broker keeps its data in files, which a cluster does not.
func TestBrokerWithFiles(t *testing.T) {
	broker := millracetest.New(t)
	broker.Topic(topic, 1)
	produce(t, 0, kgo.SeedBrokers(broker.Addr()))
	broker.Kill()
	broker.Start()
	produce(t, 1, kgo.SeedBrokers(broker.Addr()))
}

func TestSecureClusterInBubble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := millracetest.ClusterConfig{Brokers: 1, TLS: true, SASL: "SCRAM-SHA-256"}
		cluster := millracetest.StartCluster(t, config)
		cluster.Topic(topic, 1)
		produce(t, 0, cluster.ClientOptions()...)
	})
}

func TestWhatIsLeftOutSaysSo(t *testing.T) {
	table := millrace.Topic{Name: topic, Partitions: 1, Configs: map[string]string{"table.enable": "true"}}
	for want, o := range map[string]millrace.Options{
		"has no driver for S3":             {Properties: map[string]string{"backup.storage.url": "s3://bucket/prefix"}},
		"table.url: the WebAssembly build": {Properties: map[string]string{"table.url": "file:///tmp/tables"}},
		"has no driver for Iceberg tables": {Topics: []millrace.Topic{table}},
		"has no driver for the console":    {APIs: millrace.APIs{Console: "on"}},
	} {
		b, err := millrace.Start(t.Context(), o)
		if err == nil {
			b.Close()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
