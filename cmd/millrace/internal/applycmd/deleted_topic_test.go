package applycmd

import (
	"bytes"
	"encoding/binary"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/apply"
)

const twoTopics = "topics: {orders: {configs: {segment.ms: 70000}}, returns: {configs: {segment.ms: 70000}}}"

func describesReturns(request []byte) bool {
	key := kmsg.Key(binary.BigEndian.Uint16(request[4:]))
	return key == kmsg.DescribeConfigs && bytes.Contains(request, []byte("returns"))
}

// interceptedConn calls a function before each request for the configs of the topic `returns`.
type interceptedConn struct {
	net.Conn
	before func()
}

func (c interceptedConn) Write(request []byte) (int, error) {
	if describesReturns(request) {
		c.before()
	}
	return c.Conn.Write(request)
}

// withVanishingTopic returns a cluster that lists the topic `returns`, and deletes it before its configs are read.
// A client sees the same if it gets its metadata from a broker that has not learned of a deletion yet.
func withVanishingTopic(t *testing.T) *apply.Cluster {
	c := open(t)
	c.apply("a", twoTopics).want(ok)
	other := kadm.NewClient(c.direct().Admin.Kafka)
	deleteTopic := sync.OnceFunc(func() {
		if _, err := other.DeleteTopic(t.Context(), "returns"); err != nil {
			t.Errorf("deleting the topic: %v", err)
		}
	})
	cluster := c.through(func(conn net.Conn) net.Conn { return interceptedConn{conn, deleteTopic} })
	cluster.Timeout = 20 * time.Second
	t.Cleanup(cluster.Admin.Kafka.Close)
	return cluster
}

func planTwoTopics(t *testing.T, cluster *apply.Cluster) (changes []string) {
	t.Helper()
	spec := must(apply.Load([]string{"-"}, strings.NewReader("owner: a\n"+twoTopics)))
	plan, err := cluster.Plan(t.Context(), spec, apply.Options{})
	if err != nil {
		t.Fatalf("got %v, want a plan", err)
	}
	for _, ch := range plan.Changes {
		changes = append(changes, ch.Action+" "+ch.Subject())
	}
	return changes
}

func TestPlanOfTopicThatIsDeletedMeanwhile(t *testing.T) {
	t.Parallel()
	got := strings.Join(planTwoTopics(t, withVanishingTopic(t)), "\n")
	if !strings.HasPrefix(got, "create topic returns") || strings.Contains(got, "orders") {
		t.Errorf("got the changes %q, want only the creation of returns", got)
	}
}

func TestExportOmitsTopicThatIsDeletedMeanwhile(t *testing.T) {
	t.Parallel()
	e, err := withVanishingTopic(t).Export(t.Context(), "a")
	if err != nil {
		t.Fatalf("got %v, want an export", err)
	}
	if len(e.Unknown) > 0 || len(e.Topics) != 1 || e.Topics["orders"] == nil {
		t.Errorf("got the topics %v and the unknown items %v, want only the topic orders", e.Topics, e.Unknown)
	}
}

// laggingConn makes the topic `returns` unknown in the first request for its configs.
type laggingConn struct {
	replacingConn
	first *sync.Once
}

func (c laggingConn) Write(request []byte) (int, error) {
	conn := c.Conn
	if describesReturns(request) {
		c.first.Do(func() { conn = c.replacingConn })
	}
	return conn.Write(request)
}

func TestTopicThatOneBrokerLacksIsNotDeleted(t *testing.T) {
	t.Parallel()
	c := open(t)
	c.apply("a", twoTopics).want(ok)
	var first sync.Once
	cluster := c.through(func(conn net.Conn) net.Conn {
		return laggingConn{replacingConn{conn, []byte("returns"), []byte("returnz")}, &first}
	})
	defer cluster.Admin.Kafka.Close()
	if got := planTwoTopics(t, cluster); len(got) > 0 {
		t.Errorf("got the changes %q, want none", got)
	}
	first.Do(func() { t.Error("got no request for the topic's configs, want one") })
}
