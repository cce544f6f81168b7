package integration_test

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
)

// afterMetadata is a hook that runs before the client sees a Metadata response.
type afterMetadata func()

func (f afterMetadata) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	if key == kmsg.Metadata.Int16() {
		f()
	}
}

func TestVerifyReassignedToleratesStaleMetadata(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	// The first three responses lack the partition, as if they came from a broker that lags.
	var mu sync.Mutex
	responses := 0
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers[0].Addr()), kgo.WithHooks(afterMetadata(func() {
		mu.Lock()
		defer mu.Unlock()
		responses++
		if responses == 3 {
			c.Topic("orders", 1)
		}
	})))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	k := admin.NewClient(client, time.Minute)
	moves := []admin.PlannedReassignment{{Topic: "orders", Replicas: []int32{1}}}
	if err := k.VerifyReassigned(t.Context(), moves); err != nil {
		t.Errorf("with metadata that catches up: got %v, want no error", err)
	}
	moves[0].Replicas = []int32{2}
	const want = "not on the target replicas: orders-0"
	if err := k.VerifyReassigned(t.Context(), moves); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("with other replicas: got %v, want %q", err, want)
	}
}
