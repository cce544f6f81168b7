package integration_test

import (
	"html"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
)

// keepProducing writes records of one size until the test ends, since the console shows only recent clients.
func keepProducing(t *testing.T, k *kgo.Client, topic string, size int) {
	done := make(chan struct{})
	t.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		for t.Context().Err() == nil {
			k.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: make([]byte, size)})
			time.Sleep(5 * time.Millisecond)
		}
	}()
}

func producerNamed(c *webtest.Cluster, id string) *kgo.Client {
	return c.Kafka(kgo.ClientID(id), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
}

// awaitPage returns a page once it has all of the texts.
func awaitPage(t *testing.T, k webtest.Client, path string, texts ...string) (page webtest.Response) {
	t.Helper()
	for _, text := range texts {
		webtest.Eventually(t, path+" with "+text, func() bool {
			page = k.Get("/ui/" + path)
			return strings.Contains(page.Body, text)
		})
	}
	return page.Want(200)
}

func TestClientsPage(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	k := c.Admin()
	for _, topic := range []string{"large", "small", "idle"} {
		c.Topic(topic, 1)
	}
	const quoted, hostile = `it's <script>\`, "<script>\u202e\x07"
	keepProducing(t, producerNamed(c, "bulk"), "large", 5000)
	keepProducing(t, producerNamed(c, quoted), "small", 1)
	keepProducing(t, producerNamed(c, hostile), "small", 100)
	const escaped = `&lt;script&gt;\u202e\u0007`
	// A client is listed from its first request, and gets a topic only with its first Produce.
	awaitPage(t, k, "clients", ">bulk<", escaped, "it&#39;s", `href="/ui/topics/large"`)
	shows(t, k, "clients", "ANONYMOUS at 127.0.0.1, kgo", `href="/ui/topics/large"`)
	lacks(t, awaitPage(t, k, "clients?topic=small&broker=1&user=ANONYMOUS", escaped), ">bulk<")
	shows(t, k, "clients?user=nobody", "No clients match")
	for path, status := range map[string]int{"broker=9": 404, "broker=x": 400, "sort=size": 400} {
		k.Get("/ui/clients?"+path).Want(status, `role="alert"`, "Filter clients")
	}

	webtest.Eventually(t, "the smallest batches first", func() bool {
		var top admin.Top
		k.Get("/ui/clients?sort=batch&json").Want(200).JSON(&top)
		return len(top.Clients) >= 3 && top.Clients[0].ClientID == quoted && top.Clients[2].ClientID == "bulk"
	})

	// Each producer of a topic's page links to its quota command.
	topic := awaitPage(t, k, "topics/small", escaped, "it&#39;s")
	lacks(t, topic, ">bulk<", "<script>", "\u202e")
	for id, want := range map[string]string{
		"it": `millrace quota set --user ANONYMOUS --client-id 'it'\''s <script>\' --produce`, "%3C": "printable client.id",
	} {
		address := regexp.MustCompile(`/ui/clients\?client=` + id + `[^"]*`).FindString(topic.Body)
		details := k.Get(html.UnescapeString(address)).Want(200, "1–1 of 1")
		lacks(t, details, "<script>", "\u202e")
		if got := html.UnescapeString(details.Body); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q in it", address, got, want)
		}
	}
	awaitPage(t, k, "topics/idle", "No client has written")
}

func TestClientsPageNamesAMissingBroker(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Brokers: 3})
	c.Topic("orders", 1)
	c.Stop(2)
	for _, path := range []string{"clients", "topics/orders"} {
		lacks(t, awaitPage(t, c.Admin(), path, "The clients of broker 3 are unknown"), "No client has written")
	}
}

func TestClientsPagePermissions(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Secured: true})
	c.Topic("orders", 1)
	c.Topic("secret-topic", 1)
	alice := c.User("alice")
	c.Allow("alice", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "orders")
	login := scram.Auth{User: "alice", Pass: webtest.Password("alice")}.AsSha256Mechanism()
	own, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers[0].Addr()), kgo.SASL(login), kgo.ClientID("own-client"))
	wantOutcome(t, "a client", err, "")
	t.Cleanup(own.Close)
	keepProducing(t, own, "orders", 10)
	other := producerNamed(c, "other-client")
	keepProducing(t, other, "orders", 10)
	keepProducing(t, other, "secret-topic", 10)
	awaitPage(t, c.Admin(), "clients?json", "own-client", "other-client", "secret-topic")

	paths := []string{"clients", "clients?json", "topics/orders", "topics/orders?json"}
	for _, path := range paths {
		lacks(t, awaitPage(t, alice, path, "own-client", "others need DESCRIBE on the cluster"), "other-client", "secret-")
	}
	lacks(t, alice.Get("/ui/clients?user="+webtest.Admin).Want(403), "other-client")

	c.Allow("alice", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	for _, path := range append(paths, "clients?client=other-client") {
		lacks(t, awaitPage(t, alice, path, "other-client"), "secret-")
	}
	lacks(t, alice.Get("/ui/clients?topic=secret-topic").Want(403), "other-client")
}
