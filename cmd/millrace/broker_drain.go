package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node"
	"millrace/node/catalog"
)

func (s brokerCommands) drain() *cobra.Command {
	var undo, dry, wait bool
	c := &cobra.Command{
		Use:   "drain ID",
		Short: "Reassign all partitions off a broker (decommission, step 1)",
		Long: "Reassign all partitions off a broker. The broker gets no new partitions, even after a restart, and serves its replicas " +
			"until they have been copied. The command fails if the remaining brokers are too few for a topic's replication factor, " +
			"or lack disk space.\n\n" +
			"Draining is the first step of a decommission, and --undo reverts it. It neither stops nor unregisters the broker: once " +
			"the broker is empty, stop it and run `millrace broker remove ID`. See docs/scaling.md.",
		Example: "  millrace broker drain 3\n  millrace broker drain 3 --wait\n  millrace broker drain 3 --undo\n  millrace balance status",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			id, err := strconv.ParseInt(args[0], 10, 32)
			if err != nil || id < 0 {
				return usageOf(c, fmt.Errorf("%q is not a broker ID", args[0]))
			}
			if wait && (undo || dry) {
				return usageOf(c, errors.New("--wait cannot be combined with --undo or --dry-run"))
			}
			err = s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				d, err := k.drainBroker(ctx, int32(id), undo, dry)
				if err != nil {
					return err
				}
				return s.printDrain(d)
			})
			if err != nil || !wait {
				return err
			}
			return s.awaitDrained(c.Context(), int32(id))
		},
	}
	c.Flags().BoolVar(&undo, "undo", false, "stop draining, so that the broker can host partitions again")
	c.Flags().BoolVar(&dry, "dry-run", false, "only check whether the broker can be drained")
	c.Flags().BoolVar(&wait, "wait", false, "wait until the broker is empty, without a time limit")
	return c
}

// awaitDrained waits until a broker has nothing any more. It says when something is in the way.
func (s brokerCommands) awaitDrained(ctx context.Context, id int32) error {
	for said := ""; ; {
		var told *node.ToldBalance
		err := s.ask(ctx, func(ctx context.Context, k groupClient) (err error) {
			told, _, err = k.askBalance(ctx)
			return err
		})
		if ctx.Err() != nil {
			return &failure{exit: exitInterrupted, message: fmt.Sprintf("interrupted; broker %d keeps draining", id),
				hint: fmt.Sprintf("`millrace balance status` shows the progress, and `millrace broker drain %d --undo` cancels the drain", id)}
		}
		if err != nil {
			return err
		}
		at := slices.IndexFunc(told.Brokers, func(b node.ToldBroker) bool { return b.Node == id })
		switch {
		case told.Leader < 0 || len(told.Brokers) == 0: // another broker begins to balance
		case at < 0:
			return &failure{exit: exitNotFound, message: fmt.Sprintf("broker %d no longer exists", id), hint: "see `millrace cluster describe`"}
		case !told.Brokers[at].Draining:
			return &failure{exit: exitRefused, message: fmt.Sprintf("broker %d is no longer draining", id), hint: "the drain was cancelled with --undo"}
		case told.Brokers[at].Partitions == 0:
			if !s.json {
				fmt.Fprintf(s.out, "broker %d is empty: stop it, then run `millrace broker remove %d`\n", id, id)
			}
			return nil
		}
		if why := strings.Join(told.Stuck, "; "); why != said && why != "" {
			said = why
			s.note("blocked: %s", why)
		}
		select {
		case <-ctx.Done():
		case <-time.After(500 * time.Millisecond):
		}
	}
}

// drained is what broker drain prints.
type drained struct {
	Broker     int32 `json:"broker"`
	Draining   bool  `json:"draining"`
	Partitions int   `json:"partitions"`
	DryRun     bool  `json:"dryRun"`
	// Off says why the broker keeps its partitions for now.
	Off string `json:"off,omitempty"`
}

// drainBroker starts draining a broker, or with undo stops that. With dry it only validates the change.
func (k groupClient) drainBroker(ctx context.Context, id int32, undo, dry bool) (*drained, error) {
	told, asked, err := k.askBalance(ctx)
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(told.Brokers, func(b node.ToldBroker) bool { return b.Node == id })
	if at < 0 && len(told.Brokers) > 0 {
		return nil, &failure{exit: exitNotFound, message: fmt.Sprintf("broker %d does not exist", id), hint: "see `millrace cluster describe`"}
	}
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.ValidateOnly = dry
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(id))
	change := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	change.Name, change.Value = catalog.DrainConfig, kmsg.StringPtr("true")
	if undo {
		change.Op, change.Value = kmsg.IncrementalAlterConfigOpDelete, nil
	}
	r.Configs = append(r.Configs, change)
	q.Resources = append(q.Resources, r)
	answer, err := k.client.Broker(int(asked)).RetriableRequest(ctx, q) // any broker: this one may be down
	if err != nil {
		return nil, fmt.Errorf("draining broker %d: %w", id, err)
	}
	for _, r := range answer.(*kmsg.IncrementalAlterConfigsResponse).Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return nil, cannotDrain(id, err, r.ErrorMessage)
		}
	}
	d := drained{Broker: id, Draining: !undo, DryRun: dry, Off: told.Off}
	if at >= 0 {
		d.Partitions = told.Brokers[at].Partitions
	}
	return &d, nil
}

func (s brokerCommands) printDrain(d *drained) error {
	id, undo, dry := d.Broker, !d.Draining, d.DryRun
	if s.json {
		return s.printJSON(d)
	}
	switch {
	case undo && dry:
		fmt.Fprintf(s.out, "the drain of broker %d can be cancelled\n", id)
	case undo:
		fmt.Fprintf(s.out, "broker %d can host partitions again\n", id)
	case dry:
		fmt.Fprintf(s.out, "broker %d can be drained of its %s\n", id, count(d.Partitions, "partition"))
	default:
		fmt.Fprintf(s.out, "broker %d is draining its %s; `millrace balance status` shows the progress\n", id, count(d.Partitions, "partition"))
	}
	if d.Off != "" && !undo {
		s.note("balancing is off, so the drain waits: %s", d.Off)
	}
	return nil
}

// cannotDrain words a refusal.
func cannotDrain(id int32, err error, detail *string) error {
	var code *kerr.Error
	if detail == nil || !errors.As(err, &code) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return err
	}
	if kerr.IsRetriable(err) {
		return &failure{exit: exitTimeout, kafka: code.Message, message: fmt.Sprintf("broker %d is not draining yet: %s", id, *detail), hint: "try again in a moment"}
	}
	return &failure{exit: exitRefused, kafka: code.Message, message: fmt.Sprintf("broker %d cannot be drained: %s", id, *detail),
		hint: "add a broker or delete unneeded data first; see `millrace balance status`"}
}
