package core

import (
	"testing"
	"time"

	"millrace/node/host"
)

func TestInternalRequestCanWait(t *testing.T) {
	h := testHost(t)
	c := (&Broker{Host: h}).InternalRequest()
	if got, ok := Await(c, host.NewFuture[int](h.Tasks), c.Now().Add(time.Millisecond)); ok {
		t.Errorf("got %d from a future that is never set, want a timeout", got)
	}
}
