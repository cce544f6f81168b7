package mirror

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/mirror/source"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
)

// protects reports whether a topic keeps the retention that it had before its failback. It loses a record only when both the
// source and that retention have expired it.
func (l *Link) protects(topic catalog.ID) bool {
	return slices.Contains(l.Failback, topic) && !slices.Contains(l.Follows, topic)
}

func (l *Link) protectionNotes(image *catalog.Image) []string {
	if len(l.Failback) == len(l.Follows) || l.options().RetentionMs != 0 {
		return nil
	}
	topics := slices.DeleteFunc(activeTopics(image, l.Name), func(t *catalog.Topic) bool { return !l.protects(t.ID) })
	if len(topics) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%d of the topics keep their retention from before the failback, whatever the source deletes: "+
		"`millrace mirror alter %s --retention source` ends that", len(topics), l.Name)}
}

// shorterConfigs returns the source's configs under which a topic would lose records earlier than it does here.
// ownRetention is set if the operator has chosen the retention. The source's retention.ms and retention.bytes are then
// ignored, unless the topic is compacted.
func shorterConfigs(here config.Topic, there []source.Config, ownRetention bool) (shorter []source.Config) {
	limits := map[string]int64{"min.compaction.lag.ms": here.MinLagMs, "delete.retention.ms": here.DeleteRetentionMs}
	if !here.Compact {
		clear(limits)
	}
	if !ownRetention || here.Compact {
		limits["retention.ms"], limits["retention.bytes"] = here.RetentionMs, here.RetentionBytes
	}
	for _, c := range there {
		ours, isLimit := limits[c.Name]
		theirs, err := strconv.ParseInt(c.Value, 10, 64)
		startsCompaction := strings.Contains(c.Value, "compact") && !here.Compact
		startsDeletion := strings.Contains(c.Value, "delete") && !here.Delete
		switch {
		case c.Name == "cleanup.policy" && (startsCompaction || startsDeletion):
			shorter = append(shorter, c)
		case isLimit && err == nil && isShorter(theirs, ours):
			shorter = append(shorter, c)
		}
	}
	return shorter
}

// longerRetention returns the source's limits of time and size that are above those here.
func longerRetention(here config.Topic, there []source.Config) (longer []source.Config) {
	limits := map[string]int64{"retention.ms": here.RetentionMs, "retention.bytes": here.RetentionBytes}
	for _, c := range there {
		ours, isLimit := limits[c.Name]
		theirs, err := strconv.ParseInt(c.Value, 10, 64)
		if isLimit && err == nil && isShorter(ours, theirs) {
			longer = append(longer, c)
		}
	}
	return longer
}

// isShorter compares two limits, of which a negative one stands for none.
func isShorter(a, b int64) bool { return a >= 0 && (b < 0 || a < b) }

// keepRule says which first records a mirrored partition deletes.
type keepRule struct {
	// followsSource means that the source's log start is the only rule.
	followsSource bool
	// ms and bytes are the limits otherwise; -1 for none. With belowSource they apply only to what the source has deleted.
	ms, bytes   int64
	belowSource bool
}

// keepRuleOf returns the rule for a topic with some configs, in a mirror with an option RetentionMs.
func keepRuleOf(optionMs int64, protected bool, c config.Topic) keepRule {
	switch {
	case optionMs != 0 && !c.Compact:
		return keepRule{ms: optionMs, bytes: -1}
	case !protected:
		return keepRule{followsSource: true}
	case !c.Delete || c.RetentionPaused:
		return keepRule{ms: -1, bytes: -1, belowSource: true}
	}
	return keepRule{ms: c.RetentionMs, bytes: c.RetentionBytes, belowSource: true}
}

// ownRetention is a cursor's state of retain. It is valid for one version of the mirror.
type ownRetention struct {
	link      *Link
	protected bool
	// start is the log start by the limits of rule, which is next computed at due.
	rule  keepRule
	start int64
	due   host.Instant
}

// confirmedLink is the mirror as a controller has confirmed it after the arrival of a fetch response.
type confirmedLink struct {
	policy store.DeletionPolicy
	link   *Link
	err    error
}

// retain replaces the source's log start in a step by the one that the mirror's confirmed configs allow. Following the
// source needs the confirmation too, because a missed change may have given the mirror its own retention.
func (f *fetcher) retain(c *cursor, step *shard.Import) error {
	r, link, v := &c.retention, f.link.Load(), c.log.View()
	if r.link != link {
		*r = ownRetention{link: link, protected: link.protects(c.log.ID().Topic)}
	}
	mayDelete := step.LogStart > v.LogStart || link.options().RetentionMs != 0
	if v.End == v.LogStart || !mayDelete {
		return nil
	}
	rule := f.ruleUnder(f.broker.Store.Policies.Local(), link, r.protected, c)
	start := f.startByRule(c, rule, step.LogStart)
	step.LogStart = v.LogStart
	if start <= v.LogStart {
		return nil
	}
	current := f.confirmLink()
	if current.err != nil {
		if c.position > c.end {
			// The source has deleted the next records. Appending after the old ones would leave a gap in the log.
			return current.err
		}
		return nil
	}
	if f.ruleUnder(current.policy, current.link, current.link.protects(c.log.ID().Topic), c) == rule {
		step.LogStart = start
	}
	return nil
}

// confirmLink confirms the configs once for all partitions of a fetch response.
func (f *fetcher) confirmLink() *confirmedLink {
	if f.confirmed == nil {
		c := new(confirmedLink)
		c.policy, c.err = f.broker.Store.Policies.Confirm()
		if c.err == nil {
			c.link, c.err = linkOf(c.policy.Image, f.name)
		}
		f.confirmed = c
	}
	return f.confirmed
}

// ruleUnder returns a partition's rule under a policy and a version of the mirror.
func (f *fetcher) ruleUnder(policy store.DeletionPolicy, link *Link, protected bool, c *cursor) keepRule {
	t, allowed := policy.Topic(c.log.ID().Topic)
	if !allowed {
		return keepRule{ms: -1, bytes: -1}
	}
	return keepRuleOf(link.options().RetentionMs, protected, f.broker.TopicConfig(policy.Image, t))
}

// startByRule returns the log start that a rule asks for.
func (f *fetcher) startByRule(c *cursor, rule keepRule, sourceStart int64) int64 {
	if rule.followsSource {
		return sourceStart
	}
	r := &c.retention
	if now := f.now(); now >= r.due || rule != r.rule {
		r.rule, r.start, r.due = rule, f.retainedStart(c.log, rule), now.Add(time.Minute)
		if rule.ms >= 0 && rule.ms < time.Minute.Milliseconds() {
			r.due = now.Add(time.Duration(rule.ms) * time.Millisecond)
		}
	}
	if rule.belowSource {
		return min(r.start, sourceStart)
	}
	return r.start
}

// retainedStart returns the log start by the limits of a rule.
func (f *fetcher) retainedStart(log *partition.Log, rule keepRule) (start int64) {
	v := log.View()
	if rule.ms >= 0 {
		now := f.broker.Store.AgreedWall().UnixMilli()
		start, _ = startAtTime(log, now-rule.ms) // the next attempt may find it in the cache of the remote storage
	}
	if rule.bytes >= 0 {
		start = max(start, min(startForSize(piecesOf(v), rule.bytes), v.LastStable))
	}
	return start
}

// startAtTime returns the log start without the first records whose timestamps are before a time, or 0.
func startAtTime(log *partition.Log, timestamp int64) (int64, error) {
	v := log.View()
	if v.MaxTimestamp < 0 {
		return 0, nil
	}
	switch first, found, err := log.OffsetForTime(max(timestamp, 0)); {
	case err != nil:
		return 0, err
	case found:
		return min(first.Offset, v.LastStable), nil
	}
	return v.LastStable, nil
}

// piece is a remote extent or a segment.
type piece struct{ end, bytes int64 }

// piecesOf returns the pieces of a log in order. One that is partly uploaded has no size, so that no byte counts twice.
func piecesOf(v *partition.View) (all []piece) {
	for _, e := range v.Remote.From(v.LogStart) {
		all = append(all, piece{e.End, e.Bytes})
	}
	rolled, active := v.SegmentsFrom(v.PendingFrom())
	for _, s := range append(rolled, active) {
		if s.Base < v.Remote.End() {
			s.Bytes = 0
		}
		all = append(all, piece{s.End, s.Bytes})
	}
	return all
}

// startForSize returns the end of the last piece that can be deleted while at least limit bytes remain, or 0.
func startForSize(pieces []piece, limit int64) (start int64) {
	excess := -limit
	for _, p := range pieces {
		excess += p.bytes
	}
	for _, p := range pieces {
		if excess <= 0 || p.bytes > excess {
			break
		}
		start, excess = p.end, excess-p.bytes
	}
	return start
}
