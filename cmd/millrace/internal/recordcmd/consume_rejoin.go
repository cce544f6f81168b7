package recordcmd

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
)

// rejoinTimeout is how long a member tries to rejoin its group while brokers are unreachable.
const rejoinTimeout = 30 * time.Second

// rejoin lets a member outlast a restart or a failover. The client reports the end of its session if one connection is
// refused, and then joins again by itself.
type rejoin struct {
	s     *cli.Session
	group string
	// lost is nil while the member is in its group.
	lost atomic.Pointer[lostSession]
}

// mayRejoin excludes the options with which a rejoin would give a wrong result. A partition without a committed offset
// starts anew, which skips records if that is at its end. --count would count repeated records, and --timeout could
// take the outage for an idle topic.
func (o *consumeOptions) mayRejoin() bool {
	bounded := o.count > 0 || o.timeout > 0
	return o.group != "" && o.fromBeginning && !bounded
}

type lostSession struct {
	at    time.Time
	cause error
}

func (r *rejoin) options() []kgo.Opt {
	joined := func(context.Context, *kgo.Client, map[string][]int32) { r.lost.Store(nil) }
	return []kgo.Opt{kgo.WithHooks(r), kgo.OnPartitionsAssigned(joined)}
}

// OnGroupManageError implements kgo.HookGroupManageError. Unlike a poll, it is ordered with the assignments.
func (r *rejoin) OnGroupManageError(err error) {
	if cli.Unreachable(err) && r.lost.CompareAndSwap(nil, &lostSession{time.Now(), err}) {
		r.s.Note("a broker is unreachable; rejoining group %s, which may repeat records", r.group)
	}
}

// tolerates reports whether the consumer continues after an error of a poll. r may be nil.
func (r *rejoin) tolerates(e kgo.FetchError) bool {
	if _, ofSession := errors.AsType[*kgo.ErrGroupSession](e.Err); r == nil || !ofSession {
		return false
	}
	lost := r.lost.Load()
	return cli.Unreachable(e.Err) && (lost == nil || time.Since(lost.at) < rejoinTimeout)
}

// unfinished returns an error if the member has not rejoined, since its last records may then be uncommitted.
func (r *rejoin) unfinished() error {
	if r == nil {
		return nil
	}
	if lost := r.lost.Load(); lost != nil {
		return lost.cause
	}
	return nil
}
