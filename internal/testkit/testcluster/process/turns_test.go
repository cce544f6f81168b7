package process

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		order := make(chan int32)
		for position := int32(5); position > 0; position-- {
			go func() {
				NewOrdered(position).AwaitTurn(0, false)
				order <- position
			}()
		}
		for want := int32(1); want <= 5; want++ {
			if got := <-order; got != want {
				t.Errorf("got process %d, want %d", got, want)
			}
		}
		p, began := NewOrdered(1), time.Now()
		p.Serve()
		p.AwaitTurn(0, false)
		if took := time.Since(began); took != 0 {
			t.Errorf("a request waited %v for its turn after Serve, want 0", took)
		}
	})
}
