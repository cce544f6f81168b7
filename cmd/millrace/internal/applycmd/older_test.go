package applycmd

import (
	"bytes"
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"millrace/internal/client/admin"
	"millrace/internal/client/apply"
)

// replacingConn replaces a text in requests by another of the same length, and restores it in responses.
type replacingConn struct {
	net.Conn
	sent, received []byte
}

func (c replacingConn) Write(request []byte) (int, error) {
	return c.Conn.Write(bytes.ReplaceAll(request, c.sent, c.received))
}

func (c replacingConn) Read(response []byte) (int, error) {
	n, err := c.Conn.Read(response)
	copy(response, bytes.ReplaceAll(response[:n], c.received, c.sent))
	return n, err
}

// through returns the cluster as it appears through wrapped connections. The caller closes its client.
func (c target) through(wrap func(net.Conn) net.Conn, options ...kgo.Opt) *apply.Cluster {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return wrap(conn), nil
	}
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.address), kgo.Dialer(dial))...)
	if err != nil {
		c.t.Fatal(err)
	}
	return &apply.Cluster{Admin: admin.NewClient(client, time.Minute), Caller: apply.Caller{SuperUser: true}, Timeout: time.Minute}
}

// older imitates a release of Kafka that does not know something, by making that unknown to the broker too.
func (c target) older(release *kversion.Versions, known, unknown string) *apply.Cluster {
	release.SetMaxKeyVersion(kmsg.ListConfigResources.Int16(), 0) // the client's table omits it for 3.9
	cluster := c.through(func(conn net.Conn) net.Conn { return replacingConn{conn, []byte(known), []byte(unknown)} }, kgo.MaxVersions(release))
	c.t.Cleanup(cluster.Admin.Kafka.Close)
	return cluster
}

func TestLedgerOnOlderKafka(t *testing.T) {
	t.Parallel()
	c := open(t)
	cluster := c.older(kversion.V3_9_0(), "max.decompressed.message.bytes", "max.decompressed.message.bytez")
	spec, err := apply.Load([]string{"-"}, strings.NewReader("owner: a\ntopics: {orders: }"))
	if err != nil {
		t.Fatal(err)
	}
	plan, err := cluster.Plan(t.Context(), spec, apply.Options{})
	if err == nil {
		err = cluster.Apply(t.Context(), plan)
	}
	if err != nil {
		t.Fatalf("got %v, want the file to be applied", err)
	}
	c.run("topic list").want(ok, "orders")
}

func TestExportOfOlderKafka(t *testing.T) {
	t.Parallel()
	c := open(t)
	// These are a resource's type, the length of its name, and the name.
	const group, unknownType = "\x20\x0fmillrace-probe", "\x40\x0fmillrace-probe"
	e, err := c.older(kversion.V3_9_0(), group, unknownType).Export(t.Context(), "a")
	if err != nil || len(e.Unknown) > 0 {
		t.Errorf("without group configs: got %+v and %v, want a complete export", e, err)
	}
	e, err = c.older(kversion.V4_0_0(), group, group).Export(t.Context(), "a")
	if err != nil || !strings.Contains(e.Incomplete(), "group: cannot list") {
		t.Errorf("with group configs that cannot be listed: got %+v and %v, want an incomplete export", e, err)
	}
	c.apply("a", "topics: {t: {configs: {message.downconversion.enable: false}}}").want(refused, "Kafka 4 removed", "!did you mean")
}

func TestGroupConfigsOnOlderKafka(t *testing.T) {
	t.Parallel()
	cluster := open(t).older(kversion.V3_9_0(), "\x20\x08readers", "\x40\x08readers")
	spec := must(apply.Load([]string{"-"}, strings.NewReader("owner: a\ngroups: {readers: {consumer.session.timeout.ms: 50000}}")))
	if _, err := cluster.Plan(t.Context(), spec, apply.Options{}); err == nil || !strings.Contains(err.Error(), "need Kafka 4.0") {
		t.Errorf("got %v, want the release that group configs need", err)
	}
}
