package integration_test

import (
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
)

func TestQueueTakesTheLimitsOfItsNamespace(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Brokers: 3, Properties: map[string]string{"default.replication.factor": "1"}})
	k := admin.NewClient(c.Kafka(), time.Minute)
	const day = 86_400_000
	for _, test := range []struct {
		namespace adminapi.Namespace
		want      string
	}{
		{adminapi.Namespace{Prefix: "short.", MaxRetentionMs: day}, "defaults: retention up to 1d"},
		{adminapi.Namespace{Prefix: "long.", MaxRetentionMs: 30 * day, MinReplicas: 3}, "defaults: at least 3 replicas"},
		{adminapi.Namespace{Prefix: "both.", MaxRetentionMs: day, MinReplicas: 3}, "3 replicas, retention up to 1d"},
	} {
		n := test.namespace
		n.Owner = "team"
		must(k.DeclareNamespace(t.Context(), n, false))
		q := admin.QueueRequest{Group: n.Prefix + "workers", Topic: n.Prefix + "jobs", Partitions: 1}
		created, err := k.CreateQueue(t.Context(), q)
		if err != nil {
			t.Fatalf("%s: got %v, want a queue", n.Prefix, err)
		}
		if got := strings.Join(created.Warnings, "\n") + "\n"; strings.Count(got, test.want+"\n") != 2 {
			t.Errorf("%s: got the warnings %q, want %q for both topics", n.Prefix, got, test.want)
		}
	}
}
