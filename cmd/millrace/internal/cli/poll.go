package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"millrace/internal/api/health"
	"millrace/internal/client/admin"
)

// pollInterval is the pause between two checks of a command with --wait.
const pollInterval = 250 * time.Millisecond

// Poll calls attempt once or, with wait, until it is done or an explicit --timeout has passed. It retries while no broker responds,
// since the one that it was given may be restarting. It returns nil after a timeout if the last completed attempt had no error.
// While it waits, a terminal shows the progress of reassignments, which is what most waits are for.
func (s *Session) Poll(c *cobra.Command, wait bool, attempt func(context.Context, admin.Client) (done bool, err error)) error {
	ctx := c.Context()
	if wait && c.Flags().Changed("timeout") {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.Timeout)
		defer cancel()
	}
	if wait {
		defer s.ShowReassignments(ctx, nil)()
	}
	for last := context.DeadlineExceeded; ; {
		done := false
		err := s.Do(ctx, func(ctx context.Context, k admin.Client) (err error) {
			done, err = attempt(ctx, k)
			return err
		})
		if !wait || (done && err == nil) {
			return err
		}
		if deadline, limited := ctx.Deadline(); err == nil || (ctx.Err() == nil && (!limited || time.Now().Before(deadline))) {
			last = err
		}
		if last != nil && (s.explainAuth(last) != nil || (!Unreachable(last) && !errors.Is(last, context.DeadlineExceeded))) {
			return last
		}
		select {
		case <-ctx.Done():
			if err := c.Context().Err(); err != nil {
				return err
			}
			return last
		case <-time.After(pollInterval):
		}
	}
}

// AwaitHealth requests the health once or, with wait, until check finds no problem in it. After a timeout it returns the last
// response, unless the brokers have stopped responding since.
func (s *Session) AwaitHealth(c *cobra.Command, wait bool, check func(*health.Report) ([]health.Problem, error)) (last *health.Report, err error) {
	reported := ""
	err = s.Poll(c, wait, func(ctx context.Context, k admin.Client) (bool, error) {
		h, err := k.Health(ctx)
		if err != nil {
			return false, err
		}
		problems, err := check(h)
		last = h
		if wait && len(problems) > 0 && problems[0].Message != reported {
			reported = problems[0].Message
			s.Note("waiting: %s", admin.DescribeProblem(problems[0]))
		}
		return len(problems) == 0, err
	})
	if last != nil && last.Derived {
		s.Note("the brokers have no health check of their own: disks, and topics that you may not describe, were not checked")
	}
	return last, err
}

// CheckFailed returns the error for a failed check: a timeout if the command waited for it to pass.
func CheckFailed(waited bool, message, hint string) error {
	if waited {
		return &Failure{Exit: ExitTimeout, Message: "timed out: " + message, Hint: hint}
	}
	return &Failure{Exit: ExitFailed, Message: message, Hint: hint}
}

// PrintProblems prints health problems, one per line. Their explanations are notes.
func (s *Session) PrintProblems(problems []health.Problem) {
	for _, p := range problems {
		fmt.Fprintln(s.Out, admin.DescribeProblem(p))
		s.Explain(p.Cause, p.Action)
	}
}

// Explain notes the cause of a problem and its remedy, as far as they are known.
func (s *Session) Explain(cause, action string) {
	if cause != "" {
		s.Note("  why: %s", cause)
	}
	if action != "" {
		s.Note("  what to do: %s", action)
	}
}
