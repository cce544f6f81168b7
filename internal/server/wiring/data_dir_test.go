package wiring

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestSlowOpenIsReportedUntilItEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reasons []string
		for _, takes := range []time.Duration{time.Second, time.Minute} {
			opened := watchOpen("/data", func(reason string) { reasons = append(reasons, reason) })
			time.Sleep(takes)
			opened()
		}
		if len(reasons) != 2 || !strings.Contains(reasons[0], "stalled: /data") || reasons[1] != "" {
			t.Errorf("got the reasons %q, want one stall and its end", reasons)
		}
	})
}
