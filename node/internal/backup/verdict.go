package backup

import (
	"fmt"
	"math"
	"slices"
	"time"

	"millrace/node/catalog"
)

// judge reports the plans, and returns an error if they lack records whose loss was not accepted.
func (r *restoration) judge() error {
	failures, advice := r.m.failures(), lossAdvice
	if len(failures) > 0 || slices.ContainsFunc(r.m.Topics, (*storedTopic).omitsNewest) {
		advice = "add --accept-loss to restore the rest"
	}
	if r.m.Unsettled {
		r.warn("%s", failures[len(failures)-1])
	}
	r.losses, r.limits = append(r.losses, failures...), limitsOf(r.m.Topics)
	for _, t := range r.m.Topics {
		report := r.describeTopic(t)
		report.RetentionPaused = r.retentionWouldDelete(t)
		r.report.Topics = append(r.report.Topics, report)
		for index, p := range t.plans {
			r.losses = append(r.losses, p.losses(t.Name, int32(index))...)
			if p.Aborted > 0 && r.m.Number == 0 && !r.q.PartialTransactions {
				r.losses = append(r.losses, fmt.Sprintf("%s-%d has transactions, and no backup shows that they are whole", t.Name, index))
				advice = "add --partial-transactions to keep them as uploaded, or --accept-loss to abort them all"
			}
		}
	}
	hasRegistry := r.m.topic(catalog.SchemasTopic) != nil
	r.report.RepairRegistry = hasRegistry && slices.ContainsFunc(r.m.Topics, (*storedTopic).mayLackSchemas)
	if err := r.findRewoundGroups(); err != nil {
		return err
	}
	if len(r.losses) == 0 || r.q.AcceptLoss {
		return nil
	}
	if len(r.inventory.listed()) > 1 && r.earlier == nil {
		advice = "choose another of `millrace backup list` with --backup, or " + advice
	}
	return fmt.Errorf("records would be missing, so nothing was restored: %s; %s", summarize(r.losses), advice)
}

// losses returns what stops the restore of a partition, unless the loss is accepted.
func (p *plan) losses(topic string, index int32) (all []string) {
	for _, g := range p.Missing {
		if !g.Expired {
			all = append(all, describeGap(topic, index, g))
		}
	}
	for _, o := range p.Omitted {
		if o.Loss {
			all = append(all, fmt.Sprintf("%s-%d would lack %s", topic, index, o.Text))
		}
	}
	return all
}

func (t *storedTopic) omitsNewest() bool {
	return slices.ContainsFunc(t.plans, func(p *plan) bool {
		return slices.ContainsFunc(p.Omitted, func(o omission) bool { return o.Loss })
	})
}

// lose records what stops the restore unless the loss is accepted, and is a warning then.
func (r *restoration) lose(format string, args ...any) {
	r.losses = append(r.losses, fmt.Sprintf(format, args...))
	r.warn(format, args...)
}

// leaveOut names in the report what the bucket has, and the restore does not use.
func (r *restoration) leaveOut(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if !slices.Contains(r.report.LeftOut, text) {
		r.report.LeftOut = append(r.report.LeftOut, text)
	}
}

func describeGap(topic string, index int32, g Gap) string {
	return fmt.Sprintf("%s-%d lacks offsets %d to %d (%s)", topic, index, g.Start, g.End-1, g.Reason)
}

// describeTopic sets the reports of a topic's partitions from their plans.
func (r *restoration) describeTopic(t *storedTopic) TopicReport {
	complete := int64(math.MaxInt64)
	for index, p := range t.plans {
		stored := t.stored(int32(index))
		t.reports = append(t.reports, PartitionReport{Partition: int32(index), Start: p.Start, End: p.End, Missing: p.Missing,
			Newest: p.Newest, Aborted: p.Aborted, Failure: stored.Failure})
		for _, o := range p.Omitted {
			t.reports[index].LeftOut = append(t.reports[index].LeftOut, o.Text)
		}
		until := r.m.Time.UnixMilli()
		if r.report.UploadsOnly { // the topic may have been deleted before the backup
			until = 0
		}
		if p.Aborted == 0 {
			until = max(until, p.Newest)
		}
		complete = min(complete, until)
		if p.Warning != "" {
			r.warn("%s: %s", t.Name, p.Warning)
		}
	}
	report := TopicReport{Topic: t.Name, Partitions: t.reports}
	if complete > 0 {
		report.Complete = time.UnixMilli(complete).UTC()
	}
	return report
}
