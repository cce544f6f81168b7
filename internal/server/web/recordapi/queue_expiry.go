package recordapi

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/node/config"
)

// warnOfExpiry adds the header that says that retention may delete a job during its chosen lock. The lock is granted,
// since the worker has the job, and loses it only by failing.
func (c *queueCall) warnOfExpiry() {
	c.w.Header().Set("Retention-Warning", "the topic's retention may delete a job before its lock ends: "+
		"choose a shorter lock, raise the topic's retention.ms, or set the group's "+config.ShareRetentionHold)
}

// checkExpiry warns if a received job reaches the topic's retention before its chosen lock ends.
func (r *receiver) checkExpiry(job *kgo.Record) {
	if r.lock == nil || job.Timestamp.UnixMilli() < 0 {
		return
	}
	if r.retentionMillis == nil {
		r.retentionMillis = new(r.gateway.QueueRetentionMs(r.group, r.topic))
	}
	age := time.Now().Add(*r.lock).UnixMilli() - job.Timestamp.UnixMilli()
	if *r.retentionMillis >= 0 && age > *r.retentionMillis {
		r.warnOfExpiry()
	}
}
