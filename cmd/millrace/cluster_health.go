package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node"
)

// pollInterval is the pause between two checks of a command with --wait.
const pollInterval = 250 * time.Millisecond

const waitUsage = "wait until the check passes; unlimited unless --timeout is set"

func (s *session) clusterHealthCommand() *cobra.Command {
	var wait bool
	c := &cobra.Command{
		Use:   "health",
		Short: "Check that all brokers are up and all replicas are in sync",
		Long: "Check that all brokers are up and have disk space, that the metadata quorum has a leader and all its voters, and that\n" +
			"every partition has a leader and all its replicas in sync.\n\n" +
			"The exit code is 0 when the cluster is healthy, 1 when it is not, and 7 when --wait has timed out.",
		Example: "  millrace cluster health\n  millrace cluster health --wait --timeout 10m",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			h, err := s.awaitHealth(c, wait, func(h *node.Health) ([]node.Problem, error) { return h.Problems, nil })
			if err != nil {
				return err
			}
			switch {
			case s.json:
				err = s.printJSON(h)
			case h.Healthy:
				printf(s.out, "healthy: %s up, %s in sync, %d being reassigned\n", count(len(h.Brokers), "broker"), count(h.Partitions, "partition"), h.Moving)
			default:
				s.printProblems(h.Problems)
			}
			if err != nil || h.Healthy {
				return err
			}
			return checkFailed(wait, "the cluster is not healthy", "see `millrace cluster describe` and `millrace move list`")
		},
	}
	c.Flags().BoolVar(&wait, "wait", false, waitUsage)
	return c
}

// checkFailed is the failure of a check whose answer is no.
func checkFailed(waited bool, message, hint string) error {
	if waited {
		return &failure{exit: exitTimeout, message: "timed out: " + message, hint: hint}
	}
	return &failure{exit: exitFailed, message: message, hint: hint}
}

func (s *session) printProblems(problems []node.Problem) {
	for _, p := range problems {
		fmt.Fprintln(s.out, describeProblem(p))
	}
}

func describeProblem(p node.Problem) string {
	if p.Partitions == 0 {
		return p.Message
	}
	examples := strings.Join(p.Examples, ", ")
	if p.Partitions > len(p.Examples) {
		examples += ", …"
	}
	return fmt.Sprintf("%s: %s (%s)", count(p.Partitions, "partition"), p.Message, examples)
}

// awaitHealth requests the health once or, with wait, until check finds no problem in it. After a timeout it returns the last
// response, unless the brokers have stopped responding since.
func (s *session) awaitHealth(c *cobra.Command, wait bool, check func(*node.Health) ([]node.Problem, error)) (last *node.Health, err error) {
	reported := ""
	err = s.poll(c, wait, func(ctx context.Context, k groupClient) (bool, error) {
		h, err := k.requestHealth(ctx)
		if err != nil {
			return false, err
		}
		problems, err := check(h)
		last = h
		if wait && len(problems) > 0 && problems[0].Message != reported {
			reported = problems[0].Message
			s.note("waiting: %s", describeProblem(problems[0]))
		}
		return len(problems) == 0, err
	})
	return last, err
}

// poll calls attempt once or, with wait, until it is done or an explicit --timeout has passed. It retries while no broker responds,
// since the one that it was given may be restarting. It returns nil after a timeout if the last completed attempt had no error.
func (s *session) poll(c *cobra.Command, wait bool, attempt func(context.Context, groupClient) (done bool, err error)) error {
	ctx := c.Context()
	if wait && c.Flags().Changed("timeout") {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.timeout)
		defer cancel()
	}
	for last := context.DeadlineExceeded; ; {
		done := false
		err := s.ask(ctx, func(ctx context.Context, k groupClient) (err error) {
			done, err = attempt(ctx, k)
			return err
		})
		if !wait || done && err == nil {
			return err
		}
		if deadline, limited := ctx.Deadline(); err == nil || ctx.Err() == nil && (!limited || time.Now().Before(deadline)) {
			last = err
		}
		if last != nil && (s.explainLogin(last) != nil || !unreachable(last) && !errors.Is(last, context.DeadlineExceeded)) {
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

// requestHealth asks any broker, and the others if that one runs a release without health checks.
func (k groupClient) requestHealth(ctx context.Context) (*node.Health, error) {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.UnknownTags.Set(node.TellTag, []byte{1}) // true
	a, err := q.RequestWith(ctx, k.client)
	if err == nil {
		err = kerr.ErrorForCode(a.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("checking the cluster's health: %w", err)
	}
	h := new(node.Health)
	if taggedJSON(&a.UnknownTags, h) {
		return h, nil
	}
	for _, b := range a.Brokers {
		if other, err := q.RequestWith(ctx, k.client.Broker(int(b.NodeID))); err == nil && taggedJSON(&other.UnknownTags, h) {
			return h, nil
		}
	}
	return nil, &failure{exit: exitRefused, message: "no broker reports the cluster's health",
		hint: "the brokers run an older release; `millrace cluster describe` shows under-replicated partitions"}
}

// taggedJSON decodes Millrace's tagged field of a response, and reports whether there is a valid one.
func taggedJSON(tags *kmsg.Tags, v any) (ok bool) {
	tags.Each(func(tag uint32, value []byte) {
		if _, n := binary.Uvarint(value); tag == node.TellTag && n > 0 { // compact bytes begin with their length
			ok = json.Unmarshal(value[n:], v) == nil
		}
	})
	return ok
}
