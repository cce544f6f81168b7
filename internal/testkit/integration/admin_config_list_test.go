package integration_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"millrace/internal/client/admin"
	"millrace/millracetest"
)

// TestListConfigsOfOlderKafka has the first version of the request, which lists only subscriptions.
func TestListConfigsOfOlderKafka(t *testing.T) {
	t.Parallel()
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.ListConfigResources.Int16(), 0)
	c := millracetest.StartCluster(t, millracetest.ClusterConfig{Brokers: 1})
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.MaxVersions(versions))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	k := admin.NewClient(client, time.Minute)
	if _, err := k.Admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"retention.ms": new("7000")}, "orders"); err != nil {
		t.Fatal(err)
	}
	if got, err := k.ListConfigs(t.Context(), admin.ConfigKinds); len(got) != 1 || got[0].Name != "orders" {
		t.Errorf("got the configs %+v and %v, want those of orders", got, err)
	}
}
