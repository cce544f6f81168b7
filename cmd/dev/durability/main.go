package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"millrace/cmd/internal/broker"
	"millrace/net/ports"
)

func main() {
	what := flag.String("broker", "build/millrace", "Millrace binary, a command line with {data} and {listen}, or kafka")
	records := flag.Int("records", 300, "number of records to send")
	expect := flag.Bool("expect-violation", false, "succeed if a response was sent too early, fail if none was")
	kafkaConfig := flag.String("kafka-config", "", "a line of Kafka's configuration")
	keep := flag.Bool("keep", false, "keep the trace in the temporary directory")
	unread := flag.Bool("unread", false, "check instead that unread fetch responses survive the deletion of their segment")
	saturated := flag.Bool("saturated", false, "delay writes and send small batches, which the broker must then write only once")
	flag.Parse()

	dir, err := os.MkdirTemp("", "millrace-durability-")
	if err != nil {
		fail(err)
	}
	if *unread {
		changed, err := checkUnread(context.Background(), dir, *what)
		os.RemoveAll(dir)
		if err != nil {
			fail(err)
		}
		if changed > 0 {
			fmt.Printf("FAILED: %d fetch responses were corrupt\n", changed)
			os.Exit(1)
		}
		return
	}
	k, err := run(context.Background(), dir, *what, *kafkaConfig, *records, *saturated)
	if *keep {
		fmt.Println("the trace is", filepath.Join(dir, "trace"))
	} else {
		os.RemoveAll(dir)
	}
	if err != nil {
		fail(err)
	}
	status := k.report(*expect)
	if *saturated && status == 0 && k.files.bySync < k.records/10 {
		fail(fmt.Errorf("only %d markers bypassed the write-ahead log: the check is inconclusive", k.files.bySync))
	}
	os.Exit(status)
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, "durability:", err)
	os.Exit(2)
}

// run starts the broker under strace, loads it, stops it and reads the trace.
func run(ctx context.Context, dir, what, kafkaConfig string, records int, saturated bool) (*check, error) {
	if _, err := exec.LookPath("strace"); err != nil {
		return nil, fmt.Errorf("strace is not installed (apt-get install strace)")
	}
	port, err := ports.Claim(1) // Kafka's controller takes the next one
	if err != nil {
		return nil, err
	}
	listen := ports.Address(port)
	if what != "kafka" && !strings.Contains(what, "{listen}") {
		what = broker.MillraceLine(what)
	}
	var more []string
	if kafkaConfig != "" {
		more = append(more, kafkaConfig)
	}
	b, err := broker.Choose(ctx, what, dir, listen, more...)
	if err != nil {
		return nil, err
	}
	if err := b.Prepare(ctx); err != nil {
		return nil, err
	}
	trace := filepath.Join(dir, "trace")
	if err := b.StartArgs(straceArgs(trace, b.Args(), saturated)); err != nil {
		return nil, err
	}
	// strace that is killed lets its children run on.
	defer func() {
		killChildren(b.Pid()) //nolint:errcheck // they may be gone
		b.Kill()              //nolint:errcheck // it may be gone
	}()
	rctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	if err := b.WaitReady(rctx); err != nil {
		return nil, err
	}
	if err := load(ctx, listen, records, saturated); err != nil {
		return nil, fmt.Errorf("loading the broker: %w\n%s", err, b.LogTail())
	}
	// A response reaches the client before strace has seen its write return. Let those calls end, so that the kill
	// leaves none of them in the trace without a result.
	time.Sleep(500 * time.Millisecond)
	// The broker is killed, not strace: so strace writes the trace to its end.
	if err := killChildren(b.Pid()); err != nil {
		return nil, err
	}
	if err := b.Wait(30 * time.Second); err != nil {
		return nil, err
	}
	f, err := os.Open(trace)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	k := newCheck(records)
	return k, readTrace(f, k)
}

// killChildren kills the processes that strace runs, by their ids, and waits for strace to end.
func killChildren(strace int) error {
	if strace == 0 {
		return nil
	}
	id := strconv.Itoa(strace)
	data, err := os.ReadFile(filepath.Join("/proc", id, "task", id, "children"))
	if err != nil {
		return fmt.Errorf("finding the broker process under strace: %w", err)
	}
	for child := range bytes.FieldsSeq(data) {
		pid, err := strconv.Atoi(string(child))
		if err != nil {
			return err
		}
		p, err := os.FindProcess(pid)
		if err != nil {
			return err
		}
		if err := p.Kill(); err != nil {
			return fmt.Errorf("killing the broker process under strace: %w", err)
		}
	}
	return nil
}

// report prints what was found and returns the exit status.
func (k *check) report(expectViolation bool) int {
	fmt.Printf("%d records sent, %d responses seen; %d markers made durable by a synchronous write, %d by a later sync\n",
		k.records, len(k.answered), k.files.bySynchronousWrite, k.files.bySync)
	if len(k.answered) != k.records {
		fmt.Printf("%d responses are missing from the trace: the check is inconclusive\n", k.records-len(k.answered))
		return 2
	}
	for i, v := range k.violations {
		if i == 5 {
			fmt.Printf("… and %d more\n", len(k.violations)-i)
			break
		}
		fmt.Println("violation:", v)
	}
	switch {
	case expectViolation && len(k.violations) > 0:
		fmt.Printf("passed: %d responses were sent too early, as expected of this build\n", len(k.violations))
		return 0
	case expectViolation:
		fmt.Println("FAILED: this build does not sync, and the check did not notice")
		return 1
	case len(k.violations) > 0:
		fmt.Printf("FAILED: %d responses were sent before their records were on disk\n", len(k.violations))
		return 1
	}
	fmt.Println("passed: every response was sent after its records were on disk")
	return 0
}
