package simguest

import (
	"math"
	"math/rand/v2"
	"time"
)

const (
	minLatency = 50 * time.Microsecond
	maxLatency = 5 * time.Millisecond
	// One operation in spikeOdds takes up to maxSpike longer. That reorders events, but expires no timeout of a broker.
	spikeOdds = 200
	maxSpike  = 30 * time.Millisecond
)

// Latency is the typical delay of one connection or disk. A guest's goroutines switch only where they block, so without
// delays every seed would deliver requests in the same order.
type Latency time.Duration

// NewLatency draws a latency, with each order of magnitude equally likely. It is zero outside a guest. The host seeds
// package rand.
func NewLatency() Latency {
	if _, simulated := Seed(); !simulated {
		return 0
	}
	return Latency(float64(minLatency) * math.Pow(float64(maxLatency/minLatency), rand.Float64()))
}

// Wait sleeps for the time of one operation.
func (l Latency) Wait() {
	if l == 0 {
		return
	}
	delay := time.Duration(l/2 + rand.N(l))
	if rand.N(spikeOdds) == 0 {
		delay += rand.N(maxSpike)
	}
	time.Sleep(delay)
}
