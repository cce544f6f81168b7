//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"millrace/cmd/internal/broker"
	"millrace/cmd/internal/kafka"
)

// commandsBench times the commands and the console's pages on clusters of several sizes, one after the other.
type commandsBench struct {
	binary, dir string
	rounds      int
	only        *regexp.Regexp
	// rows are the tasks' names in the order of their first run, and costs their results by column.
	rows  []string
	costs map[string]map[string][]taskCost
}

// taskCost is the result of one run of a command, or of one request for a page.
type taskCost struct {
	ms     float64
	output int // bytes
	exit   int
}

const kafkaColumn = "Kafka's tool"

// webUser is the user of the registry and the console, which need a login once there are ACLs.
const webUser, webPassword = "admin", "password-of-the-benchmark"

// authorizing are the configs with which a broker stores ACLs, and allows everything to the benchmark.
var authorizing = []string{
	"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
	"super.users=User:ANONYMOUS;User:" + webUser,
}

func runCommands(ctx context.Context, args []string) (err error) {
	b := &commandsBench{costs: map[string]map[string][]taskCost{}}
	flags := flag.NewFlagSet("commands", flag.ExitOnError)
	flags.StringVar(&b.binary, "millrace", "build/millrace", "the binary to measure")
	flags.IntVar(&b.rounds, "rounds", 3, "runs of each task")
	sizes := flags.String("topics", "50,5000",
		"topics of each cluster; it has as many ACLs, and 40% as many groups and schemas")
	only := flags.String("only", "", "regular expression for the tasks to run")
	withKafka := flags.Bool("kafka", false, "also run Kafka's tools, on Apache Kafka of the last size")
	hold := flags.Bool("hold", false, "keep the last cluster running until the interrupt, for profiles")
	flags.Parse(args) //nolint:errcheck // it exits
	if b.only, err = regexp.Compile(*only); err != nil {
		return err
	}
	if b.binary, err = filepath.Abs(b.binary); err != nil {
		return err
	}
	if b.dir, err = os.MkdirTemp("", "millrace-bench-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	columns, topics := strings.Split(*sizes, ","), 0
	for i, column := range columns {
		if topics, err = strconv.Atoi(column); err != nil || topics < 10 {
			return fmt.Errorf("--topics %s: want numbers of at least 10", *sizes)
		}
		if err := b.measureMillrace(ctx, topics, *hold && i == len(columns)-1); err != nil {
			return err
		}
	}
	if *withKafka {
		if err := b.measureKafka(ctx, topics); err != nil {
			return err
		}
		columns = append(columns, kafkaColumn)
	}
	b.print(columns)
	return nil
}

func (b *commandsBench) measureMillrace(ctx context.Context, topics int, hold bool) error {
	column := strconv.Itoa(topics)
	line := broker.MillraceClusterLine(b.binary) + " --rack zone-{node} --pprof"
	for _, setting := range authorizing {
		line += " --override " + setting
	}
	c, err := broker.ChooseCluster(ctx, line, filepath.Join(b.dir, column), 3, nil)
	if err != nil {
		return err
	}
	defer c.Kill()
	url, err := startConsole(ctx, c, "on")
	if err == nil {
		err = b.populate(ctx, c, topics, true)
	}
	if err != nil {
		return fmt.Errorf("preparing %d topics: %w\n%s", topics, err, c.Nodes[0].LogTail())
	}
	url = strings.Replace(url, "//", "//"+webUser+":"+webPassword+"@", 1)
	for round := range b.rounds {
		for _, task := range timedCommands {
			words := strings.Fields(strings.ReplaceAll(task.line, "{round}", fmt.Sprint(topics, "-", round)))
			if err := b.timeCommand(task.line, column, b.command(ctx, c, words...)); err != nil {
				return err
			}
		}
		for _, path := range timedPages {
			err := b.timeTask("/ui/"+path, column, func(out *bytes.Buffer) error { return readPage(ctx, url+path, out) })
			if err != nil {
				return err
			}
		}
	}
	if hold {
		b.print([]string{column})
		fmt.Fprintf(os.Stderr, "holding %s and %s, with files in %s\n", c.Brokers()[0], url, b.dir)
		<-ctx.Done()
	}
	return ctx.Err()
}

// measureKafka runs each of Kafka's tools once, since the start of its JVM outweighs the noise.
func (b *commandsBench) measureKafka(ctx context.Context, topics int) error {
	jars, err := kafka.Fetch(ctx)
	if err != nil {
		return err
	}
	c, err := broker.ChooseCluster(ctx, "kafka", filepath.Join(b.dir, "kafka"), 3, nil, authorizing...)
	if err != nil {
		return err
	}
	defer c.Kill()
	if err = c.Start(ctx); err == nil {
		err = b.populate(ctx, c, topics, false)
	}
	if err != nil {
		return fmt.Errorf("preparing Kafka: %w\n%s", err, c.Nodes[0].LogTail())
	}
	for _, task := range timedCommands {
		if task.tool == "" {
			continue
		}
		words := strings.Fields(task.tool)
		args := append([]string{"--bootstrap-server", c.Brokers()[0]}, words[1:]...)
		if err := b.timeCommand(task.line, kafkaColumn, jars.Command(ctx, nil, words[0], args...)); err != nil {
			return err
		}
	}
	return nil
}

// command returns a command of Millrace for a cluster. It runs in the directory of the files that populate writes.
func (b *commandsBench) command(ctx context.Context, c *broker.Cluster, args ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, b.binary, args...)
	command.Dir = b.dir
	command.Env = append(os.Environ(), "MILLRACE_BROKERS="+c.Brokers()[0], "MILLRACE_CLIENT_CONFIG=client.properties")
	return command
}

func (b *commandsBench) timeCommand(name, column string, command *exec.Cmd) error {
	return b.timeTask(name, column, func(out *bytes.Buffer) error {
		command.Stdout, command.Stderr = out, out
		return command.Run()
	})
}

// timeTask runs a task if it is selected. An exit code is a result, since some commands report a state by it.
func (b *commandsBench) timeTask(name, column string, task func(out *bytes.Buffer) error) error {
	if !b.only.MatchString(name) {
		return nil
	}
	var out bytes.Buffer
	began := time.Now()
	err := task(&out)
	cost := taskCost{ms: time.Since(began).Seconds() * 1000, output: out.Len()}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		cost.exit = exit.ExitCode()
		fmt.Fprintf(os.Stderr, "%s, on %s: %v: %.300q\n", name, column, err, out.String())
	} else if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if b.costs[name] == nil {
		b.rows, b.costs[name] = append(b.rows, name), map[string][]taskCost{}
	}
	b.costs[name][column] = append(b.costs[name][column], cost)
	return nil
}

func (b *commandsBench) print(columns []string) {
	fmt.Printf("| ms (KiB of output), by topics | %s |\n", strings.Join(columns, " | "))
	fmt.Printf("|---|%s\n", strings.Repeat("---:|", len(columns)))
	for _, name := range b.rows {
		cells := []string{name}
		for _, column := range columns {
			cells = append(cells, costCell(b.costs[name][column]))
		}
		fmt.Printf("| %s |\n", strings.Join(cells, " | "))
	}
}

// costCell gives the median time of a task's runs, and the output and exit code of the last one.
func costCell(runs []taskCost) string {
	if len(runs) == 0 {
		return ""
	}
	var ms []float64
	for _, run := range runs {
		ms = append(ms, run.ms)
	}
	last := runs[len(runs)-1]
	cell := fmt.Sprintf("%.0f (%d)", median(ms), last.output>>10)
	if last.exit != 0 {
		cell += fmt.Sprintf(", exit %d", last.exit)
	}
	return cell
}
