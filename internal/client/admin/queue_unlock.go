package admin

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/httpmember"
	"millrace/internal/base/human"
)

// UnlockQueue releases the jobs of a share group that HTTP workers hold.
func (k Client) UnlockQueue(ctx context.Context, group string) (r *adminapi.QueueUnlocked, _ error) {
	switch kind, err := k.GroupType(ctx, group); {
	case err != nil:
		return nil, err
	case kind == "":
		return nil, noShareGroup(group)
	case kind != "share":
		return nil, NotShareGroup(group, kind)
	}
	request := &adminapi.QueueUnlockRequest{Group: []byte(group)}
	err := retryQueueStep(ctx, func() error {
		node, err := k.coordinator(ctx, group)
		if err == nil {
			r, err = adminapi.CallQueueUnlock.Invoke(k.transport(ctx, node), request)
		}
		return err
	})
	if err != nil {
		return nil, GroupError{group, err}
	}
	return r, nil
}

// ActiveGroupError returns the error for a group whose members prevent a change.
func (k Client) ActiveGroupError(ctx context.Context, group string) error {
	g, err := k.findGroup(ctx, group)
	if err != nil {
		return GroupError{group, kerr.NonEmptyGroup}
	}
	return membersError(group, g.Members)
}

// membersError says how long to wait if all members are those of HTTP workers, which stay after the workers stop.
func membersError(group string, members []GroupMember) error {
	isConsumer := func(m GroupMember) bool { return !httpmember.Is(m.Member) }
	if len(members) == 0 || slices.ContainsFunc(members, isConsumer) {
		return GroupError{group, kerr.NonEmptyGroup}
	}
	return &Error{
		Kind: Rejected, Code: kerr.NonEmptyGroup.Message,
		Message: "group " + human.OneLine(group) + " has active members, which stand for recent HTTP workers",
		Hint: "stop the workers, and wait for the group's share.record.lock.duration.ms (30s by default, at least " +
			"10s) after their last request; `millrace queue unlock` does not shorten that",
	}
}

// discardError returns the error of a reset or deletion. A share group without members is refused for its locks.
func (k Client) discardError(ctx context.Context, group string, failed error) error {
	if !errors.Is(failed, kerr.NonEmptyGroup) {
		return GroupError{group, failed}
	}
	g, err := k.findGroup(ctx, group)
	if err != nil || g.Type != "share" {
		return GroupError{group, failed}
	}
	if len(g.Members) > 0 {
		return membersError(group, g.Members)
	}
	name := human.ShellArgument(group, "GROUP")
	return &Error{
		Kind: Rejected, Code: kerr.NonEmptyGroup.Message,
		Message: "HTTP workers may still be running jobs of share group " + human.OneLine(group),
		Hint: "wait until `millrace queue describe " + name + "` shows no locks and no unavailable partition, " +
			"or end the locks with `millrace queue unlock " + name + "`",
	}
}
