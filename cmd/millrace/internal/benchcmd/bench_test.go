package benchcmd

import (
	"testing"
	"time"
)

// TestStallsAreCharged records the latencies of a thousand records that were due during a stall.
func TestStallsAreCharged(t *testing.T) {
	took := newLatencies()
	for i := range 1000 {
		took.record(time.Duration(1000-i) * time.Millisecond)
	}
	if p := took.percentiles(); p.P50 < 450 || p.P50 > 550 || p.Max < 990 {
		t.Errorf("%v", p)
	}
	took.record(time.Hour)
	took.record(-time.Second)
	if took.percentiles().Max > float64(maxLatency.Milliseconds())*1.01 {
		t.Error("what is too long has a bound")
	}
}
