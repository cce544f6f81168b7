package main

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"millrace/node"
)

// stopCheck is what broker can-stop prints.
type stopCheck struct {
	node.BrokerHealth
	// Accepted are the blockers that --allow-downtime has waived.
	Accepted []node.Problem `json:"accepted,omitempty"`
}

func (s brokerCommands) canStop() *cobra.Command {
	var wait, allowDowntime bool
	c := &cobra.Command{
		Use:   "can-stop ID",
		Short: "Check that a broker can stop without downtime, for a rolling restart",
		Long: "Check that, without the broker, the metadata quorum and every partition keep an in-sync majority, no partition falls " +
			"below min.insync.replicas, and no partition loses its only replica. The check reserves nothing: in a rolling restart, " +
			"stop one broker at a time.\n\n" +
			"The exit code is 0 if the broker can stop, 1 if it cannot, and 7 if --wait timed out.",
		Example: "  millrace broker can-stop 2\n  millrace broker can-stop 2 --wait --timeout 10m",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			id, err := strconv.ParseInt(args[0], 10, 32)
			if err != nil || id < 0 {
				return usageOf(c, fmt.Errorf("%q is not a broker ID", args[0]))
			}
			var check stopCheck
			_, err = s.awaitHealth(c, wait, func(h *node.Health) (_ []node.Problem, err error) {
				check, err = checkStop(h, int32(id), allowDowntime)
				return check.Blockers, err
			})
			if err != nil {
				return err
			}
			return s.printStopCheck(check, wait)
		},
	}
	c.Flags().BoolVar(&wait, "wait", false, waitUsage)
	c.Flags().BoolVar(&allowDowntime, "allow-downtime", false, "accept downtime that waiting cannot prevent, as for partitions with one or two replicas")
	return c
}

func checkStop(h *node.Health, id int32, allowDowntime bool) (stopCheck, error) {
	i := slices.IndexFunc(h.Brokers, func(b node.BrokerHealth) bool { return b.Broker == id })
	if i < 0 {
		return stopCheck{}, &failure{exit: exitNotFound, message: fmt.Sprintf("broker %d does not exist", id), hint: "see `millrace cluster describe`"}
	}
	check := stopCheck{BrokerHealth: h.Brokers[i]}
	check.Blockers = []node.Problem{}
	for _, p := range h.Brokers[i].Blockers {
		if p.Unavoidable && allowDowntime {
			check.Accepted = append(check.Accepted, p)
		} else {
			check.Blockers = append(check.Blockers, p)
		}
	}
	check.CanStop = len(check.Blockers) == 0
	return check, nil
}

func (s brokerCommands) printStopCheck(check stopCheck, waited bool) error {
	for _, p := range check.Accepted {
		s.note("accepted: %s", describeProblem(p))
	}
	switch {
	case s.json:
		if err := s.printJSON(check); err != nil {
			return err
		}
	case check.CanStop:
		printf(s.out, "broker %d can stop\n", check.Broker)
	default:
		s.printProblems(check.Blockers)
	}
	if check.CanStop {
		return nil
	}
	hint := "`millrace cluster health` shows what is missing"
	if !slices.ContainsFunc(check.Blockers, func(p node.Problem) bool { return !p.Unavoidable }) {
		hint = "waiting does not help: add replicas, drain the broker, or accept the downtime with --allow-downtime"
	}
	return checkFailed(waited, fmt.Sprintf("broker %d cannot stop without downtime", check.Broker), hint)
}
