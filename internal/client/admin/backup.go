package admin

import (
	"cmp"
	"context"
	"slices"

	"millrace/internal/api/adminapi"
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
