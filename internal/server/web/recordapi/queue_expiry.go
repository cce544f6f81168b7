package recordapi

import "millrace/node/config"

// warnOfExpiry adds the header that says that retention may delete a job during its chosen lock. The lock is granted,
// since the worker has the job, and loses it only by failing.
func (c *queueCall) warnOfExpiry() {
	c.w.Header().Set("Retention-Warning", "the topic's retention may delete a job before its lock ends: "+
		"choose a shorter lock, or raise the topic's retention.ms; the group's "+config.ShareRetentionHold+
		" helps only up to the topic's "+config.ShareMaxHold)
}
