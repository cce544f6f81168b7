package harness

import (
	"testing"
	"time"
)

func TestOnlyAFrequentCycleGetsThinInput(t *testing.T) {
	frequent := recurrence{measured: true, interval: frequentInterval}
	for name, c := range map[string]cycle{
		"no request":          nil,
		"an unmeasured one":   {frequent, {interval: time.Second}},
		"one that needs more": {frequent, {measured: true, interval: frequentInterval + 1}},
	} {
		if c.allFrequent() {
			t.Errorf("%s: got thin input, want the full rate", name)
		}
	}
	if !(cycle{frequent, frequent}).allFrequent() {
		t.Error("frequent requests: got the full rate, want thin input")
	}
	// The slowest request that counts as frequent may need this many records.
	records := int(frequentInterval / feedInterval)
	if got, limit := time.Duration(records)*time.Second/thinRate, aimTimeout+2*frequentInterval; got > limit {
		t.Errorf("got %v for %d records of thin input, want at most the %v that a fault waits", got, records, limit)
	}
}
