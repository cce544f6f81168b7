//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"millrace/cmd/internal/broker"
	"millrace/cmd/internal/gate"
	"millrace/net/ports"
)

// allPlaces are the places to check clients at.
const allPlaces = "one,three"

// threeNodes begins the name of every place with three brokers. The table's column "brokers" depends on it.
const threeNodes = "three nodes"

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "compat:", err)
		os.Exit(1)
	}
}

// settings make groups and compaction quick; they are the same for Millrace and Kafka.
var settings = append([]string{
	"group.initial.rebalance.delay.ms=0",
	"group.consumer.heartbeat.interval.ms=1000",
	"group.consumer.min.heartbeat.interval.ms=1000",
	"log.cleaner.backoff.ms=200",
	"log.retention.ms=-1", // the records of the rule are years old
}, groupSettings...)

// groupSettings make share groups and streams groups quick.
var groupSettings = []string{
	"group.share.heartbeat.interval.ms=1000",
	"group.share.min.heartbeat.interval.ms=1000",
	"group.share.assignment.interval.ms=0",
	"group.share.min.record.lock.duration.ms=1000",
	"group.streams.heartbeat.interval.ms=1000",
	"group.streams.min.heartbeat.interval.ms=1000",
	"group.streams.session.timeout.ms=6000",
	"group.streams.min.session.timeout.ms=6000",
	"group.streams.assignment.interval.ms=0",
	"group.streams.initial.rebalance.delay.ms=0",
}

// kafkaSettings make Kafka's cleaner as quick as the checks of compaction want it.
var kafkaSettings = []string{"log.retention.check.interval.ms=500", "log.initial.task.delay.ms=500"}

func run(ctx context.Context) error {
	what := flag.String("broker", "build/millrace", "binary of the broker, or kafka, to check the checks")
	names := flag.String("clients", "", "comma-separated clients to check, or their kinds: libraries, systems, scenarios, http (default all)")
	jobs := flag.Int("jobs", 5, "how many clients to check at once")
	table := flag.String("table", "", "file to write the table to")
	installOnly := flag.Bool("install", false, "only install the clients")
	where := flag.String("places", allPlaces, "where to check them: one node, three nodes")
	ways := flag.String("ways", wayBoth, "how clients come: "+wayPlain+", "+waySecure+" (TLS and a login), "+wayBoth+", or "+wayChance+", one of the two for each")
	areas := flag.String("areas", "", "areas of checks, with commas between, such as transactions; with --answers, requests and errors, such as Fetch (default all)")
	page := flag.String("answers", "", "instead, give every error to three clients, and write the table of that to this file")
	seed := flag.Uint64("seed", rand.Uint64(), "decides the choices of --ways chance and --rotate")
	rotate := flag.Bool("rotate", false, "of each group of slow or similar clients, check only one")
	flag.Parse()

	if *page != "" {
		return runAnswers(ctx, *what, *page, *areas)
	}
	if !slices.Contains([]string{wayPlain, waySecure, wayBoth, wayChance}, *ways) {
		return fmt.Errorf("--ways %s: there is no such way", *ways)
	}
	chosen, err := choose(*names)
	if err != nil {
		return err
	}
	if *rotate {
		chosen = rotated(chosen, *seed)
	}
	if *what == "kafka" {
		chosen = slices.DeleteFunc(slices.Clone(chosen), func(c *client) bool { return c.kills })
	}
	reports, runners := installAll(ctx, chosen)
	if *installOnly {
		return verdict(reports, "")
	}
	dir, err := os.MkdirTemp("", "millrace-compat-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	places, stop, err := startPlaces(ctx, *what, dir, strings.Split(*where, ","), *ways != wayPlain)
	defer stop()
	if err != nil {
		return err
	}
	if *areas != "" {
		for _, p := range places {
			p.areas = slices.DeleteFunc(slices.Clone(p.areas), func(a string) bool { return !slices.Contains(strings.Split(*areas, ","), a) })
		}
	}
	began := time.Now()
	placesOf := func(c *client) []*place { return c.places(places, *ways, *seed) }
	runAll(ctx, *jobs, false, chosen, runners, placesOf, reports)
	runAll(ctx, 1, true, chosen, runners, placesOf, reports)
	for _, p := range places {
		if p.factor > 1 && p.login == nil {
			runKills(ctx, chosen, runners, p, reports)
		}
	}
	for i, c := range chosen {
		if r := reports[i]; runners[i] != nil && *where == allPlaces && *areas == "" && len(r.results) < c.least {
			r.add(places[0], "harness", "whole", failed, fmt.Sprintf("%d checks have run, %d are known", len(r.results), c.least))
		}
	}
	fmt.Printf("all clients checked in %.0f s\n", time.Since(began).Seconds())
	return verdict(reports, *table)
}

// installAll makes the clients ready, one after the other: they share caches.
func installAll(ctx context.Context, chosen []*client) ([]*report, []runner) {
	var reports []*report
	var runners []runner
	for _, c := range chosen {
		r := &report{client: c.name, kind: c.kind}
		run, err := c.install(ctx)
		if err != nil {
			r.add(&place{name: "not run"}, "harness", "install", failed, fmt.Sprintf("%v (it needs %s)", err, c.needs))
		}
		reports, runners = append(reports, r), append(runners, run)
	}
	return reports, runners
}

// Areas of checks.
var (
	everything = []string{"records", "idempotent", "groups", "kip-848", "offsets", "admin", "compacted", "transactions", "tools", "edge cases", "authentication", shareArea, streamsGroupArea, quickStartArea, registryArea, httpArea, tieredArea, mirrorArea}
	clustered  = []string{"records", "groups", "kip-848", "offsets", "transactions", shareArea, streamsGroupArea, reassignmentArea, registryArea, httpArea}
)

// startPlaces starts one broker and a cluster of three, and writes the reference topics.
func startPlaces(ctx context.Context, what, dir string, where []string, secure bool) (all []*place, stop func(), err error) {
	var started []*broker.Cluster
	stop = func() {
		for _, c := range started {
			c.Kill()
		}
	}
	var login *access
	if secure {
		if login, err = makeAccess(ctx, filepath.Join(dir, "certificates")); err != nil {
			return nil, stop, err
		}
	}
	for _, w := range where {
		p := &place{name: "one node", factor: 1, areas: everything, binary: what}
		nodes := 1
		if w == "three" {
			p.name, p.factor, p.areas, nodes = threeNodes, 3, clustered, 3
		}
		c, err := makeCluster(ctx, what, filepath.Join(dir, w), nodes, login)
		if err != nil {
			return nil, stop, err
		}
		started = append(started, c)
		sctx, cancel := context.WithTimeout(ctx, waitTime)
		defer cancel()
		if err := c.Start(sctx); err != nil {
			return nil, stop, err
		}
		p.at, p.cluster = c.Brokers(), c
		for i, codec := range codecs {
			if err := writeRule(ctx, p.at, reference+"-"+codec, p.factor, i); err != nil {
				return nil, stop, err
			}
		}
		if err := writeTransactions(ctx, p); err != nil {
			return nil, stop, err
		}
		all = append(all, p)
		if login == nil {
			continue
		}
		if err := addUser(ctx, p.at); err != nil {
			return nil, stop, err
		}
		all = append(all, p.secured(login))
	}
	return all, stop, nil
}

// makeCluster makes brokers, with secure ports if there is a login for them.
func makeCluster(ctx context.Context, what, dir string, nodes int, login *access) (*broker.Cluster, error) {
	settings := settings
	if login != nil {
		settings = append(slices.Clone(settings), secureSettings(login.dir)...)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	config := filepath.Join(dir, "server.properties")
	if err := os.WriteFile(config, []byte(strings.Join(settings, "\n")+"\n"), 0o644); err != nil {
		return nil, err
	}
	if nodes > 1 {
		kafkaConfig := groupSettings
		if what != "kafka" {
			what = broker.MillraceClusterLine(what) + " --config " + config
		} else if login != nil {
			kafkaConfig = append(secureSettings(login.dir), groupSettings...)
		}
		c, err := broker.ChooseCluster(ctx, secureLine(what, login), dir, nodes, nil, kafkaConfig...)
		return securePorts(c, login, err)
	}
	free, err := ports.Addresses(1)
	if err != nil {
		return nil, err
	}
	if what != "kafka" {
		what = broker.MillraceLine(what) + " --config " + config
	}
	b, err := broker.Choose(ctx, secureLine(what, login), dir, free[0], append(slices.Clone(settings), kafkaSettings...)...)
	if err != nil {
		return nil, err
	}
	return securePorts(broker.Lone(b), login, nil)
}

// runAll runs the clients that are ready, some at once. What a client does at one place it does in turn.
func runAll(ctx context.Context, jobs int, exclusive bool, chosen []*client, runners []runner, places func(*client) []*place, reports []*report) {
	queue := make(chan int)
	var wg sync.WaitGroup
	for range jobs {
		wg.Go(func() {
			for i := range queue {
				began := time.Now()
				for _, p := range places(chosen[i]) {
					if p.factor == 1 || !chosen[i].alone {
						runners[i](ctx, p, reports[i])
					}
				}
				reports[i].took = time.Since(began)
				fmt.Printf("%s %s: %d passed, %d failed, %d accepted, %.0f s\n", chosen[i].name, reports[i].version,
					reports[i].count(passed), reports[i].count(failed), reports[i].count(accepted), reports[i].took.Seconds())
			}
		})
	}
	for i := range chosen {
		if runners[i] != nil && chosen[i].exclusive == exclusive {
			queue <- i
		}
	}
	close(queue)
	wg.Wait()
}

// verdict prints the sums and writes the table; it is an error when something failed.
func verdict(reports []*report, table string) error {
	ok, bad := 0, 0
	for _, r := range reports {
		ok += r.count(passed) + r.count(accepted)
		bad += r.count(failed)
	}
	if table != "" {
		if err := os.WriteFile(table, tableOf(reports), 0o644); err != nil {
			return err
		}
	}
	gate.Report(gate.Counts{Passed: ok, Failed: bad})
	fmt.Printf("client checks: %d passed, %d failed\n", ok, bad)
	if bad > 0 {
		return errors.New("not every check passed")
	}
	return nil
}
