package integration_test

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
	"millrace/node"
)

func clientOf(t *testing.T, c *webtest.Cluster, user string) admin.Client {
	auth := scram.Auth{User: user, Pass: webtest.Password(user)}
	k, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers[0].Addr()), kgo.SASL(auth.AsSha256Mechanism()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.Close)
	return admin.NewClient(k, time.Minute)
}

func call(t *testing.T, k admin.Client, name, request string) error {
	_, err := admin.Call(t.Context(), k, 1, adminapi.Call[json.RawMessage, struct{}](name), new(json.RawMessage(request)))
	return err
}

func TestCallsAreAuthorized(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	c.User("guest")
	c.User("monitor")
	c.Allow("monitor", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	for _, user := range []string{"guest", "monitor"} {
		k := clientOf(t, c, user)
		for _, name := range []string{
			"backup.create", "backup.restore", "remote.status", "remote.test", "remote.check", "remote.claim", "remote.release",
			"mirror.status", "mirror.create", "mirror.alter", "mirror.delete", "mirror.resume", "mirror.verify", "mirror.failover",
		} {
			var want error = kerr.ClusterAuthorizationFailed
			if user == "monitor" && strings.HasSuffix(name, ".status") {
				want = nil
			}
			if err := call(t, k, name, "{}"); !errors.Is(err, want) {
				t.Errorf("%s as %s: got error %v, want %v", name, user, err, want)
			}
		}
		c.AwaitAudit("refused", "User:"+user, "kafka-cluster")
		if err := call(t, k, "queue.replay", `{"replay":{"from":"letters"}}`); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.Errorf("queue.replay as %s: got error %v, want %v", user, err, kerr.TopicAuthorizationFailed)
		}
	}
	inProcess := node.AdminTransport(c.Brokers[0].Node())
	if _, err := adminapi.CallMirrorStatus.Invoke(inProcess, &adminapi.MirrorStatusRequest{}); err != nil {
		t.Errorf("in the broker's process: got error %v, want none", err)
	}
}

func TestJobIsAuditedOnce(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	k := clientOf(t, c, webtest.Admin)
	for range 3 {
		if err := call(t, k, "mirror.delete", `{"token":"t","name":"m"}`); err != nil && !strings.Contains(err.Error(), "does not exist") {
			t.Fatal(err)
		}
	}
	c.Stop(0) // which flushes the audit log
	var got []string
	for _, line := range c.Audit() {
		got = append(got, line.Change)
	}
	if want := []string{`mirror delete {"mirror":{"name":"m","source":{"brokers":null}}}`}; !slices.Equal(got, want) {
		t.Errorf("got the changes %q, want %q", got, want)
	}
}

func TestInvalidCallsAreRejected(t *testing.T) {
	k := admin.NewClient(webtest.Start(t, webtest.Options{}).Kafka(), time.Minute)
	for _, test := range []struct{ name, request, want string }{
		{"mirror.pause", `{}`, `does not know the operation "mirror.pause"`},
		{"mirror.status", `{"added":1}`, `does not know the request field "added"`},
		{"mirror.create", `{"token":"t","mirror":{"added":1}}`, `does not know the request field "added"`},
		{"mirror.status", `{"name":1}`, "malformed"},
		{"mirror.status", `null`, "not a JSON object"},
		{"mirror.delete", `{"name":"m"}`, "the token is missing"},
	} {
		err := call(t, k, test.name, test.request)
		if e, ok := errors.AsType[*admin.Error](err); !ok || e.Kind != admin.Rejected || !strings.Contains(e.Message, test.want) {
			t.Errorf("%s %s: got error %v, want a rejection with %q", test.name, test.request, err, test.want)
		}
	}
	const truncated = `{"call":"mirror.status"`
	q := kmsg.NewPtrDescribeLogDirsRequest()
	q.UnknownTags.Set(adminapi.TellTag, append([]byte{byte(len(truncated) + 1)}, truncated...))
	if r, err := q.RequestWith(t.Context(), k.Kafka.Broker(1)); err != nil || r.ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("truncated JSON: got %+v and error %v, want INVALID_REQUEST", r, err)
	}
}
