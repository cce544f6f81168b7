package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node"
)

func (s brokerCommands) replace() *cobra.Command {
	return &cobra.Command{
		Use:   "replace BROKER",
		Short: "Declare a broker's disk lost, so that it can rejoin with an empty one",
		Long: "Permanently declare a broker's data directory lost. Then start the broker with an empty directory and either its " +
			"previous ID and flags, or --join and its --node-id. It regains its quorum vote and its replicas automatically.\n\n" +
			"Data that existed only on the lost disk is lost. The cluster never accepts the old directory again, even if it reappears.",
		Example: "  millrace broker replace 3",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return s.giveUp(c, args[0], node.GoneForReplace, "declared the data directory of broker %d lost: start it with an empty one")
		},
	}
}

func (s brokerCommands) remove() *cobra.Command {
	return &cobra.Command{
		Use:   "remove BROKER",
		Short: "Unregister a drained, stopped broker (decommission, step 2)",
		Long: "Permanently unregister a broker that is stopped and has no replicas. The cluster never accepts its data directory " +
			"again. The command fails while the broker has replicas: run `millrace broker drain` first.",
		Example: "  millrace broker remove 4",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return s.giveUp(c, args[0], node.GoneForGood, "removed broker %d")
		},
	}
}

// giveUp sends an UnregisterBroker that says more about the broker's directory than Kafka can.
func (s brokerCommands) giveUp(c *cobra.Command, which string, how byte, done string) error {
	id, err := strconv.ParseInt(which, 10, 32)
	if err != nil || id < 0 {
		return usageOf(c, fmt.Errorf("%s is not a broker ID", which))
	}
	return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
		if err := k.unregisterBroker(ctx, int32(id), how, s.note); err != nil {
			return err
		}
		if s.json {
			return s.printJSON(map[string]any{"broker": id})
		}
		fmt.Fprintf(s.out, done+"\n", id)
		return nil
	})
}

// notify receives progress messages, in Printf form, from an operation that waits.
type notify func(format string, args ...any)

// unregisterBroker permanently retires a broker's data directory. How is node.GoneForGood to remove the broker, or
// node.GoneForReplace to let it rejoin with an empty directory.
func (k groupClient) unregisterBroker(ctx context.Context, id int32, how byte, note notify) error {
	if err := k.awaitMissed(ctx, id, note); err != nil {
		return err
	}
	q := kmsg.NewPtrUnregisterBrokerRequest()
	q.BrokerID = id
	q.UnknownTags.Set(node.TellTag, []byte{how})
	a, err := k.untilVotesMoved(ctx, q, note)
	if err != nil {
		return fmt.Errorf("unregistering broker %d: %w", id, err)
	}
	if err := kerr.ErrorForCode(a.ErrorCode); err != nil {
		f := &failure{exit: exitRefused, message: err.Error(), hint: "see `millrace cluster describe`"}
		if a.ErrorMessage != nil && *a.ErrorMessage != "" {
			f.message = *a.ErrorMessage
		}
		if errors.Is(err, kerr.RequestTimedOut) {
			f.exit, f.hint = exitTimeout, "repeat the command to keep waiting; `millrace cluster describe` shows which brokers are up"
		}
		return f
	}
	return nil
}

// untilVotesMoved repeats the request while the cluster waits for votes on its metadata, and tells that once.
func (k groupClient) untilVotesMoved(ctx context.Context, q *kmsg.UnregisterBrokerRequest, note notify) (*kmsg.UnregisterBrokerResponse, error) {
	for began, waited := time.Now(), false; ; waited = true {
		a, err := q.RequestWith(ctx, k.client)
		switch {
		case err != nil:
			return nil, err
		case waited && a.ErrorCode == kerr.BrokerIDNotRegistered.Code: // the request before has forgotten it
			a.ErrorCode = 0
			return a, nil
		case a.ErrorCode != kerr.RequestTimedOut.Code || time.Since(began) >= k.timeout/2:
			return a, nil
		case !waited && a.ErrorMessage != nil:
			note("waiting: %s", *a.ErrorMessage)
		}
	}
}

// answers says that a broker does so. Something else may take its connections: a port that is mapped, or a balancer of load.
func (k groupClient) answers(ctx context.Context, id int32) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	_, err := k.client.Broker(int(id)).Request(ctx, kmsg.NewPtrApiVersionsRequest())
	return err == nil
}

// awaitMissed waits until the cluster takes a broker for gone at whose address nobody listens. One that was stopped in order is gone at
// once, one that died when the others have heard nothing of it for a while.
func (k groupClient) awaitMissed(ctx context.Context, id int32, note notify) error {
	for began, told := time.Now(), false; time.Since(began) < k.timeout-replyMargin; {
		d, err := k.listBrokers(ctx)
		if err != nil {
			return err
		}
		d.Brokers = slices.DeleteFunc(d.Brokers, func(b describedBroker) bool { return b.ID != id || b.Fenced })
		if d.reach(ctx); len(d.Brokers) == 0 || d.Brokers[0].Error == "" && k.answers(ctx, id) {
			return nil // there is nothing to wait for: the cluster says what it thinks of it
		}
		if !told {
			told = true
			note("broker %d is unreachable; waiting until the cluster fences it", id)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(300 * time.Millisecond):
		}
	}
	return nil
}
