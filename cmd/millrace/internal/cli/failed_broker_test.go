package cli

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestFailedBrokerIsNamed(t *testing.T) {
	parts := &kadm.ShardErrors{Name: "ListTransactions", Errs: []kadm.ShardError{
		{Err: context.DeadlineExceeded, Broker: kadm.BrokerDetail{NodeID: 3}},
	}}
	got := nameFailedBroker(fmt.Errorf("listing transactions: %w", parts))
	const want = "listing transactions: the request to broker 3 failed (context deadline exceeded)"
	if got.Error() != want || !errors.Is(got, parts) {
		t.Errorf("got %q, want %q with its cause", got, want)
	}
}
