package simtest_test

import (
	"errors"
	"testing"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/sim/client"
)

func TestIsolatedBrokerDoesNotConfirmItsMetadata(t *testing.T) {
	err := runConfigWorld(3, nil, func(x *configWorld) {
		confirm := func(broker int) error {
			_, err := adminapi.CallConfirmMetadata.Invoke(x.adminOf(broker), &adminapi.ConfirmRequest{TimeoutMs: 4000})
			return err
		}
		x.must(x.awaitBrokers())
		x.must(confirm(0))
		x.isolateFirst(func(*client.Client) {
			err := confirm(0)
			x.want(errors.Is(err, wire.ErrRequestTimedOut), "isolated broker: got %v, want REQUEST_TIMED_OUT", err)
			x.must(confirm(1))
		})
		x.must(confirm(0))
	})
	if err != nil {
		t.Fatal(err)
	}
}
