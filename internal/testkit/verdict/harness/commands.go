//go:build unix

package harness

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"millrace/internal/testkit/verdict"
)

// environment returns the variables and the placeholders of an instance.
func (r *run) environment(instance int) ([]string, *strings.Replacer) {
	brokers, registry, state, n := strings.Join(r.cluster.Addrs(), ","), r.cluster.RegistryURL(), filepath.Join(r.dir, "state"), strconv.Itoa(instance)
	env := []string{"MILLRACE_BROKERS=" + brokers, "KAFKA_BOOTSTRAP_SERVERS=" + brokers, "MILLRACE_REGISTRY=" + registry,
		"SCHEMA_REGISTRY_URL=" + registry, "MILLRACE_STATE_DIR=" + state, "MILLRACE_INSTANCE=" + n}
	return env, strings.NewReplacer("{brokers}", brokers, "{registry}", registry, "{dir}", state, "{instance}", n)
}

// shell runs a command of the user while the program is down. Its requests are not recorded.
func (r *run) shell(ctx context.Context, command string, more ...string) (*verdict.CommandResult, error) {
	r.own.all.Store(true)
	defer r.own.all.Store(false)
	var output tail
	env, _ := r.environment(1)
	// The shell expands the variables, so their values are never parsed as commands.
	command = strings.NewReplacer("{brokers}", "${MILLRACE_BROKERS}", "{registry}", "${MILLRACE_REGISTRY}", "{dir}", "${MILLRACE_STATE_DIR}").Replace(command)
	p, err := startProcess([]string{"/bin/sh", "-c", command}, append(env, more...), io.MultiWriter(&output, r.Output))
	if err != nil {
		return nil, err
	}
	limit := clusterTimeout + r.Patience
	select {
	case <-p.exited:
	case <-ctx.Done():
		err = ctx.Err()
	case <-time.After(limit):
		err = fmt.Errorf("it still runs after %v; if it is only slow, raise --patience", limit)
	}
	p.kill()
	return &verdict.CommandResult{Error: p.failure(), Output: output.String()}, err
}

// setUp creates the state directory, and runs the setup command.
func (r *run) setUp(ctx context.Context) (err error) {
	if r.dir, err = os.MkdirTemp("", "millrace-chaos-"); err != nil {
		return err
	}
	if err := os.Mkdir(filepath.Join(r.dir, "state"), 0o700); err != nil || r.Setup == "" {
		return err
	}
	result, err := r.shell(ctx, r.Setup)
	if err != nil {
		return fmt.Errorf("--setup: %w", err)
	}
	if result.Error != "" {
		return fmt.Errorf("--setup failed with %s: %q", result.Error, result.Output[max(0, len(result.Output)-500):])
	}
	return nil
}

// check exports the topics, and runs the check command.
func (r *run) check(ctx context.Context) (err error) {
	dir := filepath.Join(r.dir, "topics")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	topics := map[string][]*verdict.Record{r.Expect.From: nil}
	for _, name := range append(r.Expect.Outputs(), r.Topics...) {
		topics[name] = nil
	}
	delete(topics, "")
	for i := range r.history.Records {
		if record := &r.history.Records[i]; record.Visible() {
			topics[record.Topic] = append(topics[record.Topic], record)
		}
	}
	for name, records := range topics {
		if err := export(filepath.Join(dir, name+".jsonl"), records); err != nil {
			return fmt.Errorf("exporting topic %s: %w", name, err)
		}
	}
	if r.history.Checked, err = r.shell(ctx, r.Expect.Check, "MILLRACE_TOPICS_DIR="+dir); err != nil {
		return fmt.Errorf("--check: %w", err)
	}
	return nil
}

func export(path string, records []*verdict.Record) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(file)
	for _, r := range records {
		line := map[string]any{"partition": r.Index, "offset": r.Offset}
		for name, data := range map[string][]byte{"key": r.Key, "value": r.Value} {
			switch {
			case data == nil:
				line[name] = nil
			case utf8.Valid(data):
				line[name] = string(data)
			default:
				line[name+"_base64"] = data
			}
		}
		_ = json.NewEncoder(w).Encode(line) // Flush returns the error
	}
	return errors.Join(w.Flush(), file.Close())
}
