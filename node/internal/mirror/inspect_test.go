package mirror

import (
	"testing"
	"time"
)

func TestSilenceFollowsTheTraffic(t *testing.T) {
	for want, ages := range map[time.Duration][]time.Duration{
		0:   {1, 5000},
		6:   {1, 3, 5, 5000},
		60:  {0, 70, 200},
		360: {0, 120, 240, 360, 480},
		600: {0, 3600, 7200, 10800, 14400},
	} {
		for i := range ages {
			ages[i] *= time.Second
		}
		if got := silenceNeeded(ages); got != want*time.Second {
			t.Errorf("writes of ages %v: got %v, want %v", ages, got, want*time.Second)
		}
	}
}
