package backup

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/node/config"
	"millrace/node/internal/tiering"
)

// retention is what deletes a topic's records. A limit of -1 means none.
type retention struct {
	ms, bytes int64
	compacts  bool
}

func retentionOf(t *tiering.Topic) retention {
	policy, _ := t.Retention.Get("cleanup.policy")
	limit := func(name string) int64 {
		text, _ := t.Retention.Get(name)
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil || !strings.Contains(policy, "delete") {
			return -1
		}
		return n
	}
	return retention{ms: limit("retention.ms"), bytes: limit("retention.bytes"), compacts: strings.Contains(policy, "compact")}
}

// retentionWouldDelete reports whether the next retention check may delete records of a topic.
func (r *restoration) retentionWouldDelete(t *storedTopic) bool {
	limits := retentionOf(&t.Topic)
	interval := config.Layers{Static: r.broker.Static}.Duration("log.retention.check.interval.ms")
	firstCheck := r.broker.Host.Clock.Wall().Add(time.Minute + min(interval, time.Hour)).UnixMilli()
	return slices.ContainsFunc(t.plans, func(p *plan) bool { return limits.deletes(p, firstCheck) })
}

// deletes reports whether a check at a time, in Unix milliseconds, may delete records of a plan.
func (r retention) deletes(p *plan, at int64) bool {
	tooOld := r.ms >= 0 && p.Oldest > 0 && at-p.Oldest > r.ms
	tooLarge := r.bytes >= 0 && p.Bytes > r.bytes
	return tooOld || tooLarge
}
