package simtest_test

import (
	"testing"
	"time"

	"millrace/partition/batch"
)

// job returns a record that is due after a delay, which may be negative.
func (x *configWorld) job(size int, delay time.Duration) batch.Record {
	r := x.record("job", size)
	r.Timestamp += delay.Milliseconds()
	return r
}

// wantQueueAge allows the metric a few scrapes to get through the backlog.
func (x *configWorld) wantQueueAge(want time.Duration) {
	var got float64
	for range 8 {
		got = x.queueMetric("oldest_unfinished_seconds")
	}
	x.want(got >= want.Seconds() && got <= want.Seconds()*1.1, "got an age of %v s, want %v", got, want)
}

func TestDelayedJobDoesNotHideTheAgeOfAQueue(t *testing.T) {
	runShareCase(t, dynamicCase{run: func(x *configWorld) {
		x.configureTopic("millrace.share.deliver.at", "timestamp")
		m := x.holdFirstRecord()
		x.acknowledge(m, 0, ackAccept)
		x.produce(x.job(1, 50*time.Minute), x.job(1, -time.Hour), x.job(1, 50*time.Minute))
		x.must(m.gets(10, time.Second, "2-2:1"))
		x.wantQueueAge(time.Hour)
		x.acknowledge(m, 2, ackAccept)
		x.wantQueueAge(0)

		for range 10 { // more than one scrape reads
			x.produce(x.job(300_000, 50*time.Minute))
		}
		x.produce(x.job(1, -time.Minute), x.job(1, -10*time.Minute))
		x.wantQueueAge(10 * time.Minute)
		retained := x.queueMetric("delay_retained_bytes")
		x.want(retained > 2e6 && retained < 3.1e6, "got %v bytes behind the delayed job, want about 3 MB", retained)
		x.configureTopic("retention.ms", "-1")
		retained = x.queueMetric("delay_retained_bytes")
		x.want(retained == 0, "got %v bytes kept from retention without retention.ms, want 0", retained)
	}})
}
