package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/node/config"
)

// RetentionPlan says which pauses of retention end. Its lists are sorted topic names.
type RetentionPlan struct {
	// Reviewed lose the pause of a recovery of the metadata.
	Reviewed []string
	// Unset lose millrace.retention.paused, and Kept keep it.
	Unset, Kept []string
	// broker serves the calls for Reviewed.
	broker int32
}

// Topics returns the topics that the plan changes.
func (p *RetentionPlan) Topics() []string {
	all := append(append([]string{}, p.Reviewed...), p.Unset...)
	slices.Sort(all)
	return all
}

// PlanRetention chooses the pauses to end for some topics, or for all without names. With keepConfig,
// millrace.retention.paused stays on every topic.
func (k Client) PlanRetention(ctx context.Context, names []string, keepConfig bool) (*RetentionPlan, error) {
	configured, err := k.pausedByConfig(ctx)
	if err != nil {
		return nil, err
	}
	broker, recovered, err := k.pausedByRecovery(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if !slices.Contains(configured, name) && !slices.Contains(recovered, name) {
			return nil, &Error{Kind: NotFound, Message: fmt.Sprintf("there is no topic %q whose retention is paused", name)}
		}
	}
	unselected := func(name string) bool { return len(names) > 0 && !slices.Contains(names, name) }
	p := &RetentionPlan{broker: broker, Reviewed: slices.DeleteFunc(recovered, unselected)}
	// A run ends only one kind of pause. A user or a restore has set the config for another reason than the recovery.
	if keepConfig || len(p.Reviewed) > 0 {
		p.Kept = slices.DeleteFunc(configured, unselected)
	} else {
		p.Unset = slices.DeleteFunc(configured, unselected)
	}
	return p, nil
}

// pausedByConfig returns the topics with millrace.retention.paused=true.
func (k Client) pausedByConfig(ctx context.Context) (paused []string, _ error) {
	kind, err := ConfigKindNamed("topic")
	if err != nil {
		return nil, err
	}
	topics, err := k.ListConfigs(ctx, []ConfigKind{kind})
	isPause := func(c Config) bool { return c.Name == config.RetentionPaused && c.Value != nil && *c.Value == "true" }
	for _, t := range topics {
		if slices.ContainsFunc(t.Configs, isPause) {
			paused = append(paused, t.Name)
		}
	}
	slices.Sort(paused)
	return paused, err
}

// pausedByRecovery returns the topics that await a review, and the broker that listed them. It skips brokers of older
// releases, which have no such pause.
func (k Client) pausedByRecovery(ctx context.Context) (broker int32, paused []string, _ error) {
	ids, failure := k.brokerIDs(ctx)
	for _, id := range ids {
		r, err := adminapi.CallRetentionPaused.Invoke(k.transport(ctx, id), &struct{}{})
		if err == nil {
			return id, r.Topics, nil
		}
		if !adminapi.IsUnknown(err) {
			failure = cmp.Or(failure, callError(err))
		}
	}
	return 0, nil, failure
}

// ResumeRetention carries out a plan.
func (k Client) ResumeRetention(ctx context.Context, p *RetentionPlan) error {
	if len(p.Reviewed) > 0 {
		_, err := Call(ctx, k, p.broker, adminapi.CallRetentionResume, &adminapi.PausedTopics{Topics: p.Reviewed})
		return err
	}
	kind, err := ConfigKindNamed("topic")
	if err != nil {
		return err
	}
	resume := []ConfigChange{{Name: config.RetentionPaused, Op: kmsg.IncrementalAlterConfigOpDelete}}
	for _, name := range p.Unset {
		if err := k.AlterConfigs(ctx, ConfigResource{kind, name}, resume, false); err != nil {
			return err
		}
	}
	return nil
}
