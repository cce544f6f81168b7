//go:build linux

package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"millrace/cmd/internal/broker"
	"millrace/net/ports"
)

// side is one of the two brokers, or clusters, with what was measured of it.
type side struct {
	name    string
	broker  *broker.Broker      // nil when it is a cluster
	cluster *broker.Cluster     // nil when it is one broker
	results map[string][]result // by the load's name; without the warm-up
	warmUps map[string]*warmUp  // of Kafka
	moments moments
}

// pair is one run of the command.
type pair struct {
	sides  [2]*side
	loads  []pairLoad
	rounds int
	scale  float64
	stored float64
	steady time.Duration // of each run at a steady rate; 0: there are none
	nodes  int           // of each side
	dir    string
	floor  map[string][]cost // nil: it is not measured
	warm   int64             // bytes of memory that are touched before each round on a new topic
	tls    *certificates     // nil: all is plaintext
	config []string          // of Kafka

	maxWarmUps int // rounds of each load on Kafka
}

func runPair(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("pair", flag.ExitOnError)
	a := flags.String("a", "kafka", "first broker: kafka, or a command line with {data} and {listen}")
	b := flags.String("b", "", "second broker (default build/millrace)")
	cluster := flags.Bool("cluster", false, "three brokers each and three replicas of everything; CPU time is that of all three")
	overTLS := flags.Bool("tls", false,
		"clients use TLS; loads are p1k, p1k12, c1k, pwide, cwide, new (connections) and again (resumed sessions)")
	synced := flags.Bool("synced", false, "Kafka syncs each write before it acknowledges, as Millrace does")
	rounds := flags.Int("rounds", 5, "measured rounds, after the warm-up")
	maxWarmUps := flags.Int("max-warm-ups", 150, "fail if a load still gets faster on Kafka after this many rounds")
	names := flags.String("loads", "", "loads, or the sets txn, defaults (clients at their defaults) and services; "+
		"an unknown name lists them (default with --cluster: p1k, p1k12, lat)")
	scale := flags.Float64("scale", 1, "multiply the records and seconds of each load by this, for a quick look")
	stored := flags.Float64("stored", 5, "GB that are stored when the restart of one broker is measured (0: do not measure it)")
	steady := flags.Duration("steady", 3*time.Second, "duration of the steady-rate latency run of each produce load (0: skip it)")
	floor := flags.Bool("floor", true, "measure the minimum cost of the kernel and the disk, once per round")
	warm := flags.Float64("warm", 4, "GB of free memory to touch before each round on a new topic: "+
		"a virtual machine may have given it back to its host (0: none)")
	parent := flags.String("dir", "", "directory for the brokers' data (default the temporary directory)")
	flags.Parse(args) //nolint:errcheck // it exits

	p := &pair{rounds: *rounds, scale: *scale, stored: *stored * *scale, nodes: 1, warm: int64(*warm * 1e9), maxWarmUps: *maxWarmUps}
	p.steady = time.Duration(float64(*steady) * p.scale)
	p.config = []string{soonDeleted}
	if *synced {
		p.config = append(p.config, eachSynced)
	}
	if *floor {
		p.floor = map[string][]cost{}
	}
	if *cluster {
		p.nodes = 3
	}
	var err error
	if p.dir, err = os.MkdirTemp(*parent, "millrace-bench-"); err != nil {
		return err
	}
	defer os.RemoveAll(p.dir)
	if *overTLS {
		if p.tls, err = makeCertificates(p.dir); err != nil {
			return err
		}
	}
	if err := p.choose(*names); err != nil {
		return err
	}
	for i, what := range []string{*a, *b} {
		if p.sides[i], err = p.side(ctx, what, filepath.Join(p.dir, strconv.Itoa(i))); err != nil {
			return err
		}
	}
	if p.sides[0].name == p.sides[1].name {
		p.sides[1].name += " again"
	}
	err = p.run(ctx)
	if len(p.sides[1].results) > 0 { // a load that fails leaves the earlier ones valid
		p.print(os.Stdout)
	}
	return err
}

// choose takes the loads that were named, or those that fit.
func (p *pair) choose(names string) error {
	all := pairLoads
	switch {
	case p.tls != nil:
		all = encrypted
	case p.nodes > 1 && names == "":
		names = "p1k,p1k12,lat"
	}
	all = slices.Concat(serviceLoads, all, defaultLoads)
	for name := range strings.SplitSeq(names, ",") {
		found := false
		var known []string
		for _, l := range all {
			known = append(known, l.name)
			if !l.chosen(name) {
				continue
			}
			found = true
			if !slices.ContainsFunc(p.loads, func(taken pairLoad) bool { return taken.name == l.name }) {
				p.loads = append(p.loads, l)
			}
		}
		if !found {
			return fmt.Errorf("unknown load %q: want one of %s", name, strings.Join(known, ", "))
		}
	}
	return nil
}

// side makes a broker or a cluster; the default is the binary that was built.
func (p *pair) side(ctx context.Context, what, dir string) (s *side, err error) {
	switch {
	case what == "" && p.nodes > 1:
		what = broker.MillraceClusterLine("build/millrace")
	case what == "":
		what = broker.MillraceLine("build/millrace")
	}
	config := slices.Clone(p.config)
	if p.tls != nil {
		what, config = p.tls.line(what), append(config, p.tls.settings()...)
	}
	s = &side{results: map[string][]result{}, warmUps: map[string]*warmUp{}}
	if p.nodes > 1 {
		if s.cluster, err = broker.ChooseCluster(ctx, what, dir, p.nodes, nil, config...); err != nil {
			return nil, err
		}
		s.name = s.cluster.Name
	} else {
		port, err := ports.Claim(1) // Kafka's controller takes the next one
		if err != nil {
			return nil, err
		}
		if s.broker, err = broker.Choose(ctx, what, dir, ports.Address(port), config...); err != nil {
			return nil, err
		}
		s.name = s.broker.Name
	}
	if p.tls != nil {
		err = p.tls.secure(s.nodes())
	}
	return s, err
}

func (s *side) nodes() []*broker.Broker {
	if s.cluster != nil {
		return s.cluster.Nodes
	}
	return []*broker.Broker{s.broker}
}

func (p *pair) run(ctx context.Context) error {
	for _, s := range p.sides {
		if s.broker == nil || p.tls != nil {
			continue
		}
		progress("%s: start, idle, restart with %.1f GB", s.name, p.stored)
		var err error
		if s.moments, err = measureMoments(ctx, s.broker, p.stored); err != nil {
			return err
		}
		progress("%s: %+v", s.name, s.moments)
	}
	for _, s := range p.sides {
		if err := s.start(ctx); err != nil {
			return err
		}
		defer s.kill()
	}
	for _, l := range p.loads {
		if err := p.compare(ctx, l); err != nil {
			return fmt.Errorf("load %s: %w", l.name, err)
		}
	}
	return p.measureFloors(ctx)
}

// measureFloors measures the floor once for each round, if that is wanted.
func (p *pair) measureFloors(ctx context.Context) error {
	if p.floor == nil {
		return nil
	}
	for range p.rounds {
		costs, err := measureFloor(ctx, p.dir, max(16, int(2048*p.scale)))
		if err != nil {
			return err
		}
		for name, c := range costs {
			p.floor[name] = append(p.floor[name], c)
		}
	}
	return nil
}

func (s *side) start(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute) // Kafka needs more than one on a busy machine
	defer cancel()
	if s.cluster != nil {
		return startCluster(ctx, s.cluster)
	}
	if err := s.broker.Start(ctx); err != nil {
		return err
	}
	return s.broker.WaitReady(ctx)
}

func (s *side) kill() {
	if s.cluster != nil {
		s.cluster.Kill()
	} else {
		s.broker.Kill() //nolint:errcheck // all is over
	}
}

// aim directs a load at the side.
func (s *side) aim(l *load) {
	if s.cluster != nil {
		l.brokers, l.pids, l.replicas = s.cluster.Brokers(), s.cluster.Pids(), len(s.cluster.Nodes)
	} else {
		l.brokers, l.pids = []string{s.broker.Listen}, []int{s.broker.Pid()}
	}
}

// soonDeleted is for Kafka, which keeps the files of a deleted topic for a minute, whatever the topic's own delay: gigabytes
// would be given back to the device in the middle of another broker's load.
const soonDeleted = "log.segment.delete.delay.ms=1000"

// eachSynced makes Kafka's acknowledgements mean what Millrace's do.
const eachSynced = "log.flush.interval.messages=1"

// syncDisks returns when nothing that was written before waits for a disk.
func syncDisks() { unix.Sync() }

func progress(format string, args ...any) {
	fmt.Fprintf(os.Stderr, time.Now().Format("15:04:05 ")+format+"\n", args...)
}
