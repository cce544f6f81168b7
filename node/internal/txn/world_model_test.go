package txn

import (
	"fmt"
	"testing"
	"time"
)

// play plays the world of a seed.
func play(seed uint64) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("seed %d: %v", seed, r)
		}
	}()
	w := newWorld(seed)
	w.start()
	for range w.between(1, 300) {
		c := w.clients[w.between(0, len(w.clients)-1)]
		switch w.between(0, 39) {
		case 0:
			w.start()
		case 1:
			w.elect()
			if w.between(0, 1) == 0 {
				w.pass(11 * time.Second)
			}
		case 2:
			w.pass(time.Duration(w.between(1, 12_000)) * time.Millisecond)
		case 3:
			if !c.dead && !c.waits {
				w.init(c) // a library that goes on after an error
			}
		case 4:
			w.deliver(true)
		case 5:
			w.late(c)
		case 6, 7, 8, 9, 10, 11, 12, 13:
			w.store()
		case 14, 15, 16, 17, 18:
			w.deliver(false)
		default:
			w.act(c)
		}
		w.check(false)
	}
	w.settle()
	w.check(true)
	return nil
}

// TestWorld: no transaction is torn, lost or visible although it was not committed, and each comes to its end.
func TestWorld(t *testing.T) {
	for seed := range uint64(5000) {
		if err := play(seed); err != nil {
			t.Fatal(err)
		}
	}
}
