package cli

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/system/ctxtime"
)

// ShowReassignments shows on a terminal the bytes, rate and remaining time of the given reassignments, or of all if only is nil,
// until stop is called. Errors only hide the line: the command's own requests report them.
func (s *Session) ShowReassignments(ctx context.Context, only map[admin.TopicPartition]bool) (stop func()) {
	if !s.showsProgress() {
		return func() {}
	}
	c, err := s.newClient()
	if err != nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var line atomic.Value
	line.Store("")
	k := admin.NewClient(c, s.Timeout)
	go func() {
		defer c.Close()
		var meter admin.Meter
		for ctx.Err() == nil {
			line.Store(reassignmentsLine(ctx, k, &meter, only))
			_ = ctxtime.Sleep(ctx, time.Second) // the next attempt notices that the context has ended
		}
	}()
	hide := s.showLine(func() string { return line.Load().(string) })
	return func() {
		cancel()
		hide()
	}
}

func reassignmentsLine(ctx context.Context, k admin.Client, meter *admin.Meter, only map[admin.TopicPartition]bool) string {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	moves, err := k.Reassignments(ctx)
	moves = slices.DeleteFunc(moves, func(m admin.Reassignment) bool { return only != nil && !only[m.TopicPartition()] })
	if err != nil || len(moves) == 0 {
		return ""
	}
	k.MeasureProgress(ctx, moves)
	return human.Count(len(moves), "partition") + ": " + meter.Add(time.Now(), moves).Summary()
}
