package admin

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// replayGroup is what a run has of the group that keeps the positions of one share group.
type replayGroup struct {
	// lock is nil in a dry run.
	lock *replayLock
	// committed has the stored positions by partition of the dead letter topic.
	committed map[int32]kadm.OffsetResponse
}

// replayCommits returns the stored positions of a share group in a dead letter topic.
func (k Client) replayCommits(ctx context.Context, group, topic string) (map[int32]kadm.OffsetResponse, error) {
	var all kadm.OffsetResponses
	err := retryCoordinator(ctx, func() (err error) {
		all, err = k.Admin.FetchOffsets(ctx, adminapi.ReplayGroup(group))
		return err
	})
	committed := map[int32]kadm.OffsetResponse{}
	for index, o := range all[topic] {
		committed[index], err = o, cmp.Or(err, o.Err)
	}
	if err != nil {
		return nil, GroupError{adminapi.ReplayGroup(group), err}
	}
	return committed, nil
}

// openGroup excludes the other replays of a share group, and then reads its positions.
func (r *replayer) openGroup(ctx context.Context, group string) (g *replayGroup, err error) {
	if g = r.groups[group]; g != nil {
		return g, nil
	}
	g = &replayGroup{}
	if !r.DryRun {
		waiting := r.Waiting
		if r.FromBeginning { // it would repeat all that the other replay does
			waiting = nil
		}
		if g.lock, err = r.lockReplay(ctx, group, waiting); err != nil {
			return nil, err
		}
	}
	r.groups[group] = g
	if g.committed, err = r.replayCommits(ctx, group, r.Topic); err != nil || r.Group == "" {
		return g, err
	}
	r.result.Scope.Positions, r.result.LastReplay = g.digest(), g.lastReplay()
	if r.Previewed != nil && r.Previewed.Positions != r.result.Scope.Positions {
		return nil, stalePreview("the letters of share group " + human.OneLine(group) + " were replayed or discarded")
	}
	return g, nil
}

func stalePreview(what string) error {
	return &Error{Kind: Rejected, Message: what + " after the preview, so nothing was done",
		Hint: "preview the replay again"}
}

// digest changes with every replay that acts, since the positions include its time.
func (g *replayGroup) digest() string {
	h := sha256.New()
	for _, index := range sortedPartitions(g.committed) {
		fmt.Fprintln(h, index, g.committed[index].At, g.committed[index].Metadata)
	}
	return fmt.Sprintf("%.12x", h.Sum(nil))
}

// lastReplay returns when the last replay began that has acted, or the zero time if none is recorded.
func (g *replayGroup) lastReplay() time.Time {
	var last int64
	for _, o := range g.committed {
		last = max(last, parsePosition(o.At, o.Metadata, 0).replayedAt)
	}
	if last == 0 {
		return time.Time{}
	}
	return time.UnixMilli(last).UTC()
}

// position returns a share group's position in the partition that is being read.
func (r *replayer) position(ctx context.Context, group string) (*replayPosition, error) {
	if p := r.positions[group]; p != nil {
		return p, nil
	}
	g, err := r.openGroup(ctx, group)
	if err != nil {
		return nil, err
	}
	o, stored := g.committed[r.partition]
	if err := r.atLeader(ctx, func() error {
		p, err := r.readPosition(ctx, r.topic, r.partition, o, r.starts[r.Topic][r.partition].Offset)
		if err == nil {
			r.positions[group] = p
		}
		return err
	}); err != nil {
		return nil, err
	}
	if stored {
		return r.positions[group], nil
	}
	// Saving at once makes a coordinator that accepts no new offsets fail the run before it changes anything.
	return r.positions[group], r.save(ctx, group)
}

// save stores a share group's position in the partition that is being read, if it has changed.
func (r *replayer) save(ctx context.Context, group string) error {
	g := r.groups[group]
	offset, metadata := r.positions[group].commit()
	was, stored := g.committed[r.partition]
	if r.DryRun || (stored && was.At == offset && was.Metadata == metadata) {
		return nil
	}
	ctx, cancel := withGrace(ctx)
	defer cancel()
	if err := g.lock.commit(ctx, r.topic, r.partition, offset, metadata); err != nil {
		return err
	}
	g.committed[r.partition] = kadm.OffsetResponse{At: offset, Metadata: metadata}
	return nil
}
