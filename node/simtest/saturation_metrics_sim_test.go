package simtest_test

import (
	"strconv"
	"testing"
	"time"

	"millrace/node/config"
)

func TestSaturationIsMeasuredWithoutWriteCombining(t *testing.T) {
	for combining, wantCombined := range map[bool]float64{true: 1, false: 0} {
		properties := map[string]string{config.CombiningEnable: strconv.FormatBool(combining)}
		err := runConfigWorld(1, properties, func(x *configWorld) {
			wantMetrics := func(when string, volume, disk float64) {
				gotVolume, gotDisk := x.metricSum("millrace_volume_saturated"), x.metricSum("millrace_disk_saturated")
				x.want(gotVolume == volume && gotDisk == disk,
					"%s: got volume_saturated %v and disk_saturated %v, want %v and %v",
					when, gotVolume, gotDisk, volume, disk)
			}
			x.must(x.createTopic("t", 1))
			x.produce(x.record("k", 1))
			wantMetrics("at rest", 0, 0)
			x.brokers[0].DelayDisk(20 * time.Millisecond)
			for range 100 {
				x.produce(x.record("k", 1))
			}
			wantMetrics("with slow writes", 1, wantCombined)
		})
		if err != nil {
			t.Errorf("with combining = %v: %v", combining, err)
		}
	}
}
