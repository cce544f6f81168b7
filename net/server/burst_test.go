package server

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

func TestBurstsArriveWholeAndLeaveNoBuffer(t *testing.T) {
	for seed := range uint64(20) {
		if err := sendBursts(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// sendBursts sends runs of mostly small requests, each run in two pieces, with pauses around burstInterval.
func sendBursts(seed uint64) error {
	random := rand.New(rand.NewPCG(seed, 0))
	return simulate(Options{}, nil, func(s *simulated) error {
		c := s.dial()
		defer c.Close()
		for round := range 30 {
			var run []byte
			for i := range 1 + random.IntN(12) {
				limit := []int{100, 2000, 2000, burstFrame + 500}[random.IntN(4)]
				run = append(run, frame(0, uint32(i), 8+random.IntN(limit))...)
			}
			cut := []int{random.IntN(7), random.IntN(len(run))}[random.IntN(2)]
			c.send(run[:cut])
			s.h.Clock.Sleep(time.Duration(random.IntN(3)) * burstInterval * 2 / 3)
			if !c.send(run[cut:]) || !c.receives(run) {
				return fmt.Errorf("round %d, %d bytes cut at %d: got no or wrong responses, want the echoes", round, len(run), cut)
			}
		}
		s.h.Clock.Sleep(2 * burstInterval)
		if held := s.h.Buffers.Out(); held != 0 {
			return fmt.Errorf("an idle connection holds %d bytes of buffers, want 0", held)
		}
		return nil
	})
}
