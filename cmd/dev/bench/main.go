//go:build linux

package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := dispatch(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// commands are the benchmarks that start their own brokers. The single loads are in loadKinds.
var commands = map[string]func(context.Context, []string) error{
	"floor": runFloor, "pair": runPair, "regression": runRegression, "requests": runRequests, "stalls": runStalls,
	"overload": runOverload, "fairness": runFairness, "volumes": runVolumes, "flows": runFlows, "tasks": runTasks,
	"idle": runIdle, "bombs": runBombs, "failover": runFailover, "rack-loss": runRackLoss,
	"many-topics": runManyTopics, "move": runMove, "replace": runReplace, "queue": runQueue, "age": runAge,
	"tiering": runTiering, "zones": runZones, "restore": runRestore, "mirror": runMirror, "tables": runTables,
	"upserts": runUpserts, "http": runHTTP, "console": runConsole, "start": runStart, "figures": runFigures,
	"commands": runCommands,
}

var loadKinds = []string{"produce", "steady", "consume", "latency", "topics", "txn", "isolation", "connect"}

func dispatch(ctx context.Context, args []string) error {
	known := strings.Join(slices.Concat(loadKinds, slices.Sorted(maps.Keys(commands))), ", ")
	if len(args) == 0 {
		return fmt.Errorf("missing command: want one of %s", known)
	}
	switch name, rest := args[0], args[1:]; {
	case slices.Contains(loadKinds, name):
		return runLoad(ctx, name, rest)
	case commands[name] != nil:
		return commands[name](ctx, rest)
	case name == "serve": // the child process of requests
		return runServe(ctx, rest)
	case name == "send-frames": // the child process of the floor
		return runSendFrames(rest)
	default:
		return fmt.Errorf("unknown command %s: want one of %s", name, known)
	}
}

func runSendFrames(args []string) error {
	frames, err := strconv.Atoi(args[1])
	if err != nil {
		return err
	}
	return sendFrames(args[0], frames)
}

// runLoad runs one load and prints its result as JSON.
func runLoad(ctx context.Context, kind string, args []string) error {
	l := defaults(kind)
	flags := flag.NewFlagSet(kind, flag.ExitOnError)
	brokers := flags.String("brokers", strings.Join(l.brokers, ","), "bootstrap brokers")
	authority := flags.String("authority", "", "CA certificate file that verifies the broker; enables TLS")
	flags.BoolVar(&l.resume, "resume", false, "resume TLS sessions (connect)")
	pids := flags.String("pids", "", "PIDs of the broker's processes, for CPU time and memory")
	flags.StringVar(&l.topic, "topic", l.topic, "topic; created unless -keep")
	flags.BoolVar(&l.keep, "keep", false, "use the topic as it is")
	flags.IntVar(&l.partitions, "partitions", l.partitions, "partitions of the topic")
	flags.IntVar(&l.replicas, "replication", l.replicas, "replication factor of the topic")
	flags.Int64Var(&l.records, "records", l.records, "records to produce or consume")
	flags.IntVar(&l.size, "size", l.size, "bytes of a record's value")
	flags.StringVar(&l.codec, "codec", l.codec, "none, gzip, snappy, lz4 or zstd")
	flags.StringVar(&l.acks, "acks", l.acks, "all, 1 or 0")
	flags.IntVar(&l.batchBytes, "batch", l.batchBytes, "maximum batch size in bytes")
	flags.DurationVar(&l.linger, "linger", l.linger, "how long a batch may wait to fill")
	flags.IntVar(&l.clients, "clients", l.clients, "number of concurrent producers or connecting clients")
	flags.Float64Var(&l.rate, "rate", l.rate, "records per second (steady, latency)")
	flags.DurationVar(&l.duration, "duration", l.duration, "duration of the run (steady, latency, txn, connect)")
	flags.Float64Var(&l.pace, "pace", l.pace, "transactions per second across all clients (txn; 0: unlimited)")
	flags.IntVar(&l.each, "each", l.each, "records of a transaction (txn, isolation)")
	flags.IntVar(&l.topics, "topics", l.topics, "how many topics to create (topics)")
	flags.Parse(args) //nolint:errcheck // it exits
	l.brokers = strings.Split(*brokers, ",")
	var err error
	if l.pids, err = parsePids(*pids); err != nil {
		return err
	}
	if *authority != "" {
		text, err := os.ReadFile(*authority)
		if err == nil {
			l.tls, err = trusting(text)
		}
		if err != nil {
			return err
		}
	}
	r, err := l.run(ctx)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(r)
}

// runFloor measures the floor alone.
func runFloor(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("floor", flag.ExitOnError)
	dir := flags.String("dir", ".", "directory on the disk to measure")
	frames := flags.Int("frames", 2048, "frames of 1 MiB for each step")
	flags.Parse(args) //nolint:errcheck // it exits
	costs, err := measureFloor(ctx, *dir, *frames)
	if err != nil {
		return err
	}
	for _, s := range steps {
		fmt.Printf("%-50s %5.2f CPU-s/GB %6.0f MB/s\n", s.name, costs[s.name].CPUSecPerGB, costs[s.name].MBPerSecond)
	}
	return nil
}
