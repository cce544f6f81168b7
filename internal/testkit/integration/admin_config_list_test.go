package integration_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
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

func TestListingsLeaveOutWhatIsDeletedMeanwhile(t *testing.T) {
	t.Parallel()
	c := millracetest.StartCluster(t, millracetest.ClusterConfig{Brokers: 1})
	connect := func(hooks ...kgo.Hook) admin.Client {
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.WithHooks(hooks...))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		return admin.NewClient(client, time.Minute)
	}
	ctx, other := t.Context(), connect().Admin
	for _, name := range []string{"kept", "deleted"} {
		if _, err := other.CreateTopic(ctx, 1, 1, map[string]*string{"retention.ms": new("7000")}, name); err != nil {
			t.Fatal(err)
		}
		if err := other.CommitAllOffsets(ctx, name, kadm.OffsetsList{{Topic: "kept"}}.Offsets()); err != nil {
			t.Fatal(err)
		}
	}

	k := connect(&afterResponse{key: kmsg.ListGroups, do: func() { other.DeleteGroup(ctx, "deleted") }})
	if got, err := k.DescribeAllGroups(ctx); err != nil || len(got) != 1 || got[0].Group != "kept" {
		t.Errorf("got %d groups and the error %v, want only the group kept", len(got), err)
	}
	topics := slices.DeleteFunc(slices.Clone(admin.ConfigKinds), func(k admin.ConfigKind) bool {
		return k.Name != "topic"
	})
	k = connect(&afterResponse{key: kmsg.ListConfigResources, do: func() { other.DeleteTopic(ctx, "deleted") }})
	listed, err := k.ListConfigs(ctx, topics)
	var got []string
	for _, r := range listed {
		got = append(got, r.Name)
	}
	if want := []string{"__consumer_offsets", "kept"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got the configs of %q and the error %v, want those of %q", got, err, want)
	}
}
