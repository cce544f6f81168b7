package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/adminapi"
	"millrace/node/config"
)

// RunBackupJob runs an operation on backups to its end, and reports the finished partitions meanwhile. An error may come
// with a report.
func RunBackupJob[Q any](ctx context.Context, k Client, call adminapi.Call[Q, adminapi.BackupReport], q *Q,
	progress func(done, total int64)) (*adminapi.BackupReport, error) {
	r, err := awaitJob(ctx, k, call, q, func(r *adminapi.BackupReport) bool {
		if r.Running {
			progress(r.Done, r.Total)
		}
		return r.Running
	})
	if r != nil {
		slices.SortFunc(r.Topics, func(a, b adminapi.BackupTopic) int { return cmp.Compare(a.Topic, b.Topic) })
	}
	return r, err
}

// pausedTopics returns those of some topics whose retention is paused, or all of them without names.
func (k Client) pausedTopics(ctx context.Context, names []string) (kind ConfigKind, paused []string, err error) {
	if kind, err = ConfigKindNamed("topic"); err != nil {
		return kind, nil, err
	}
	topics, err := k.ListConfigs(ctx, []ConfigKind{kind})
	if err != nil {
		return kind, nil, err
	}
	paused = []string{}
	for _, t := range topics {
		isPause := func(c Config) bool { return c.Name == config.RetentionPaused && c.Value != nil && *c.Value == "true" }
		if slices.ContainsFunc(t.Configs, isPause) && (len(names) == 0 || slices.Contains(names, t.Name)) {
			paused = append(paused, t.Name)
		}
	}
	for _, name := range names {
		if !slices.Contains(paused, name) {
			return kind, nil, &Error{Kind: NotFound, Message: fmt.Sprintf("there is no topic %q whose retention is paused", name)}
		}
	}
	return kind, paused, nil
}

// ResumeRetention ends the pause of retention for some topics, or for all without names. It returns those that it has changed.
func (k Client) ResumeRetention(ctx context.Context, names []string) ([]string, error) {
	kind, paused, err := k.pausedTopics(ctx, names)
	if err != nil {
		return nil, err
	}
	resume := []ConfigChange{{Name: config.RetentionPaused, Op: kmsg.IncrementalAlterConfigOpDelete}}
	for i, name := range paused {
		if err := k.AlterConfigs(ctx, ConfigResource{kind, name}, resume, false); err != nil {
			return paused[:i], err
		}
	}
	return paused, nil
}
