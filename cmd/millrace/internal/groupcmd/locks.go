package groupcmd

import (
	"context"
	"slices"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/admin"
	"millrace/internal/adminapi"
	"millrace/internal/human"
)

// lockCheckTimeout keeps an unavailable broker from using up the command's time.
const lockCheckTimeout = 3 * time.Second

// doWithLockWarning is Session.Do for a command that discards the state of groups. It first warns of locked jobs,
// since the lock of an HTTP worker can outlast the members whose presence would refuse the command.
func doWithLockWarning(
	ctx context.Context, s *cli.Session, groups []string, do func(context.Context, admin.Client) error,
) error {
	checked := false
	warn := func(ctx context.Context, k admin.Client) {
		if checked || s.JSON {
			return
		}
		checked = true
		ctx, cancel := context.WithTimeout(ctx, min(lockCheckTimeout, s.Timeout/4))
		defer cancel()
		isShareGroup := func(name string) bool {
			kind, _ := k.GroupType(ctx, name) // the command reports a group that is unavailable
			return kind == "share"
		}
		if !slices.ContainsFunc(groups, isShareGroup) {
			return
		}
		totals, _ := k.Activity(ctx, adminapi.ActivityQuery{Queues: &adminapi.QueueQuery{Totals: true}}).QueueTotals()
		for _, group := range groups {
			if locked := totals[group].Locked; locked > 0 {
				s.Note("warning: share group %s has %s; workers may still be running those whose locks this ends",
					human.Printable(group), human.Count(int(locked), "locked job"))
			}
		}
	}
	s.WarnBeforeQuestion(warn)
	return s.Do(ctx, func(ctx context.Context, k admin.Client) error {
		warn(ctx, k)
		return do(ctx, k)
	})
}
