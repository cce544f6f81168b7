package faultcmd

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/testkit/faultapi/faultwire"
)

// Command returns `millrace fault`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "fault",
		SuggestFor: []string{"faults", "inject"},
		Short:      "Inject faults into a test cluster",
		Long: "Inject faults into the cluster of `millrace start --faults`, to test how an application handles them. Each command " +
			"returns when its change has taken effect. See docs/testing/faults.md.",
		Example: "  millrace fault kill 2\n" +
			"  millrace fault move-leader orders:0\n" +
			"  millrace fault rule add --api Produce --action drop-response --times 1\n" +
			"  millrace fault recover",
	}
	cli.Family(c)
	f := &client{Session: s}
	f.add(c,
		f.clusterCommand("state", http.MethodGet, "Show the brokers and their faults"),
		f.brokerCommand("kill", "Kill a broker, as kill -9 does"),
		f.brokerCommand("stop", "Shut a broker down gracefully"),
		f.brokerCommand("restart", "Start a broker; a running one is killed first"),
		f.brokerCommand("pause", "Suspend a broker; its connections stay open"),
		f.brokerCommand("resume", "Resume a paused broker"),
		f.brokerCommand("isolate", "Cut a broker off from brokers and clients"),
		f.brokerCommand("disconnect", "Reset the client connections of a broker"),
		f.brokerCommand("fill-disk", "Leave a broker's disk without free space"),
		f.brokerCommand("free-disk", "Give a broker its disk space back"),
		f.powerOffCommand(), f.partitionCommand(),
		f.clusterCommand("heal", http.MethodPost, "End network partitions and isolation"),
		f.clusterCommand("recover", http.MethodPost, "End all faults, delete all rules, and wait until the cluster is healthy"),
		f.leaderCommand(), f.moveLeaderCommand(), f.coordinatorCommand(), f.moveCoordinatorCommand(), f.createTopicCommand(),
	)
	c.AddCommand(f.ruleCommand())
	return c
}

// printState sends a request whose response is the cluster's state, and prints that.
func (f *client) printState(c *cobra.Command, method, path string, body any) error {
	state, err := call[faultwire.State](f, c, method, path, body)
	if err != nil {
		return err
	}
	return f.Print(state, func() error {
		t := f.Table("BROKER", "ADDRESS", "STATE")
		for _, b := range state.Brokers {
			t.Row(b.ID, b.Address, describe(b, state.Sides))
		}
		return t.Flush()
	})
}

func describe(b faultwire.Broker, sides [][]int32) string {
	text := "running"
	if !b.Running {
		text = "down"
	} else if b.Paused {
		text = "paused"
	}
	if b.Isolated {
		text += ", isolated"
	}
	for _, side := range sides {
		if slices.Contains(side, b.ID) {
			text += ", partitioned (side " + human.BrokerIDs(side) + ")"
		}
	}
	if b.DiskFull {
		text += ", disk full"
	}
	return text
}

func (f *client) clusterCommand(name, method, short string) *cobra.Command {
	effect := cli.Changes()
	if method == http.MethodGet {
		effect = cli.Reads()
	}
	return &cobra.Command{
		Use: name, Short: short, Args: cobra.NoArgs,
		Annotations: effect,
		RunE:        func(c *cobra.Command, _ []string) error { return f.printState(c, method, "/"+name, nil) },
	}
}

func (f *client) brokerCommand(name, short string) *cobra.Command {
	return &cobra.Command{
		Use: name + " BROKER", Short: short, Args: cobra.ExactArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			id, err := parseID(c, "broker", args[0])
			if err != nil {
				return err
			}
			return f.printState(c, http.MethodPost, fmt.Sprintf("/brokers/%d/%s", id, name), nil)
		},
	}
}

func parseID(c *cobra.Command, what, text string) (int32, error) {
	id, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return 0, cli.Usage(c, fmt.Errorf("%q is not a %s ID", text, what))
	}
	return int32(id), nil
}

// parseBrokers parses arguments that are broker IDs, or comma-separated lists of them.
func parseBrokers(c *cobra.Command, args ...string) (ids []int32, err error) {
	for _, arg := range args {
		for text := range strings.SplitSeq(arg, ",") {
			id, err := parseID(c, "broker", text)
			if err != nil {
				return nil, err
			}
			ids = append(ids, id)
		}
	}
	return ids, nil
}

func (f *client) powerOffCommand() *cobra.Command {
	return &cobra.Command{
		Use: "power-off [BROKER...]", Short: "Cut the power of some or all brokers; unsynced writes are lost", Args: cobra.ArbitraryArgs,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			ids, err := parseBrokers(c, args...)
			if err != nil {
				return err
			}
			return f.printState(c, http.MethodPost, "/power-off", faultwire.PowerOff{Brokers: ids})
		},
	}
}

func (f *client) partitionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "partition BROKER[,BROKER...]...",
		Short: "Partition the network between brokers",
		Long: "Partition the network between brokers, replacing an earlier partition. Each argument is a side, and the brokers that " +
			"are not named form one more. Clients still reach all brokers.",
		Example:     "  millrace fault partition 1\n  millrace fault partition 1,2 3,4",
		Args:        cobra.MinimumNArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			var p faultwire.Partition
			for _, arg := range args {
				side, err := parseBrokers(c, arg)
				if err != nil {
					return err
				}
				p.Sides = append(p.Sides, side)
			}
			return f.printState(c, http.MethodPost, "/partition", p)
		},
	}
}
