//go:build unix

package chaoscmd

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/chaos"
	"millrace/cmd/internal/broker"
	"millrace/cmd/millrace/internal/cli"
)

// chaosFlags are the flags of the chaos command.
type chaosFlags struct {
	nodes   int
	minutes float64
	seed    uint64
	against string
	dir     string
	rate    float64
	bulk    int
	calm    bool
	hostile bool
	grow    bool
	keep    bool
	logs    string
	// lasting is one of chaos.LastingFaults, or empty.
	lasting   string
	roundTrip time.Duration
}

// Command returns `millrace chaos`.
func Command(s *cli.Session) *cobra.Command {
	f, program := &chaosFlags{}, &programFlags{}
	c := &cobra.Command{
		Use:   "chaos [-- COMMAND]",
		Short: "Inject faults into real brokers, and check them or your own program",
		Long: "Start a local cluster of broker processes with a proxy on every link, and run a client workload. A plan derived from " +
			"the seed kills, pauses, restarts, partitions and slows down nodes, never more than a minority at once. Meanwhile two " +
			"more brokers join and leave, disks are lost and replaced, and partitions are reassigned. Finally all faults are healed, " +
			"all logs are read, and the client history is checked. Exit code 1 reports a violation; the history, fault diary and " +
			"logs are then kept.\n\n" +
			"  millrace chaos --nodes 3 --minutes 2 --seed 7\n" +
			"  millrace chaos --against kafka   the same on Apache Kafka (Java 25, Maven)\n\n" + programHelp,
		Args:        program.checkMode,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, command []string) error {
			if !c.Flags().Changed("seed") {
				f.seed = rand.Uint64N(1_000_000)
			}
			if len(command) > 0 {
				return runProgram(c, s, f, program, command)
			}
			if f.nodes < 1 || f.nodes > 5 {
				return cli.Usage(c, fmt.Errorf("--nodes %d: must be 1 to 5", f.nodes))
			}
			if f.lasting != "" && (!slices.Contains(chaos.LastingFaults, f.lasting) || f.nodes < 3 || f.calm) {
				return cli.Usage(c, fmt.Errorf("--lasting requires one of %s, three or more nodes, and no --calm", strings.Join(chaos.LastingFaults, ", ")))
			}
			if chaos.IsDiskFault(f.lasting) && f.against != "" {
				return cli.Usage(c, fmt.Errorf("--lasting %s cannot be combined with --against", f.lasting))
			}
			if f.roundTrip < 0 {
				return cli.Usage(c, fmt.Errorf("--round-trip %v is negative", f.roundTrip))
			}
			switch changed := c.Flags().Changed("grow"); {
			case f.lasting != "" && !changed:
				f.grow = false
			case f.nodes == 3 && f.against == "":
			case changed && f.grow:
				return cli.Usage(c, errors.New("--grow requires three nodes of this binary"))
			default:
				f.grow = false
			}
			return run(c.Context(), s, f)
		},
	}
	fl := c.Flags()
	fl.IntVar(&f.nodes, "nodes", 3, "number of nodes")
	fl.Float64Var(&f.minutes, "minutes", 2, "duration of fault injection")
	fl.Uint64Var(&f.seed, "seed", 0, "seed of the fault plan (default: random, and printed)")
	fl.StringVar(&f.against, "against", "", "kafka, or the command line of a node with {node}, {peers}, {data}, {listen}, {advertise}, {rack} (default: this binary)")
	fl.StringVar(&f.dir, "dir", "", "parent of the directory for data, logs and history, which is removed after a clean run (default: the temporary directory)")
	fl.Float64Var(&f.rate, "rate", 60, "small records per second from each of three producers")
	fl.IntVar(&f.bulk, "bulk", 1_000_000, "bytes per second in large records; 0: none")
	cli.AcceptRate(fl.Lookup("rate"), false)
	cli.AcceptRate(fl.Lookup("bulk"), true)
	fl.BoolVar(&f.calm, "calm", false, "inject no faults")
	fl.StringVar(&f.lasting, "lasting", "", "inject one lasting fault on a leader instead of many short ones: "+strings.Join(chaos.LastingFaults, ", "))
	fl.DurationVar(&f.roundTrip, "round-trip", 0, "round-trip latency between nodes")
	fl.BoolVar(&f.hostile, "hostile", false, "add clients that send garbage, floods and compression bombs, stall mid-request, and never read")
	fl.BoolVar(&f.grow, "grow", true, "also add, remove and replace brokers and reassign partitions; requires three nodes of this binary")
	fl.BoolVar(&f.keep, "keep", false, "keep data, logs and history after a clean run too")
	fl.StringVar(&f.logs, "log-level", "info", "log level of the nodes")
	program.register(c)
	return c
}

func run(ctx context.Context, s *cli.Session, f *chaosFlags) error {
	dir, err := f.directory()
	if err != nil {
		return err
	}
	line := f.against
	if line == "" {
		binary, err := os.Executable()
		if err != nil {
			return err
		}
		line = broker.MillraceClusterLine(binary) + broker.MillraceDetour + " --rack={rack} --log-level=" + f.logs
	}
	if chaos.IsDiskFault(f.lasting) {
		line += " --disk-delay-file={data}" + chaos.DiskDelaySuffix
	}
	network := &chaos.Network{}
	defer network.Close()
	cluster, err := broker.ChooseCluster(ctx, line, dir, f.nodes, network.Detour)
	if err != nil {
		return err
	}
	o := chaos.Options{Network: network, Bootstrap: cluster.Brokers(), Seed: f.seed, Duration: time.Duration(f.minutes * float64(time.Minute)),
		Rate: f.rate, Bulk: f.bulk, Calm: f.calm, Lasting: f.lasting, RoundTrip: f.roundTrip,
		Hostile: f.hostile, Dir: dir, Say: func(line string) { s.Note("%s", line) }}
	for _, b := range cluster.Nodes {
		o.Nodes = append(o.Nodes, b)
		if strings.Contains(line, "{rack}") || line == "kafka" {
			o.Racks = append(o.Racks, b.Place.Rack)
		}
		if f.against == "" {
			o.Data = append(o.Data, b.Data)
		}
	}
	if f.grow {
		if o.Growth, err = f.growth(cluster, dir, network.Detour); err != nil {
			return err
		}
		for _, g := range o.Growth.Spares {
			o.Racks = append(o.Racks, g.(*broker.Broker).Place.Rack)
		}
	}
	s.Note("seed %d, %d nodes, files in %s", f.seed, f.nodes, dir)
	found, err := chaos.Run(ctx, o)
	if err != nil {
		return &cli.Failure{Exit: cli.ExitFailed, Message: err.Error(), Hint: "logs are in " + dir}
	}
	if s.JSON {
		err = s.PrintJSON(found)
	} else {
		found.Print(s.Out)
	}
	if n := len(found.Violations); n > 0 {
		return &cli.Failure{Exit: cli.ExitFailed, Message: fmt.Sprintf("%d violations with seed %d", n, f.seed), Hint: "history, diary and logs are in " + dir}
	}
	if f.keep {
		return err
	}
	return errors.Join(err, os.RemoveAll(dir))
}

// directory creates the directory for data, logs and history.
func (f *chaosFlags) directory() (string, error) {
	if f.dir != "" {
		if err := os.MkdirAll(f.dir, 0o755); err != nil {
			return "", err
		}
	}
	dir, err := os.MkdirTemp(f.dir, fmt.Sprintf("millrace-chaos-%d-", f.seed))
	if err != nil {
		return "", err
	}
	return filepath.Abs(dir)
}

// growth prepares two spare brokers, and the function that runs admin commands.
func (f *chaosFlags) growth(cluster *broker.Cluster, dir string, detour broker.Detour) (*chaos.Growth, error) {
	binary, err := os.Executable()
	if err != nil {
		return nil, err
	}
	g := &chaos.Growth{Tool: func(ctx context.Context, args ...string) error {
		text, err := exec.CommandContext(ctx, binary, append(args, "--brokers", strings.Join(cluster.Brokers(), ","))...).CombinedOutput()
		if err != nil {
			return fmt.Errorf("millrace %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(text)))
		}
		return nil
	}}
	for i := range 2 {
		b, err := cluster.Newcomer(f.nodes+i+1, broker.MillraceJoinLine(binary)+broker.MillraceDetour+" --rack={rack} --log-level="+f.logs, dir, detour)
		if err != nil {
			return nil, err
		}
		g.Spares = append(g.Spares, b)
	}
	return g, nil
}
