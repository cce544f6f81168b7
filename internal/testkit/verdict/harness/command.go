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
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"millrace/internal/testkit/verdict"
)

// command is the program of a run with a Command. Its setup and check are shell commands.
type command struct {
	*run
	dir string // removed after the run
}

func newCommand(r *run) program { return &command{run: r} }

func (c *command) start(instance int) (execution, error) {
	env, placeholders := c.environment(instance)
	args := slices.Clone(c.Command)
	for i := range args {
		args[i] = placeholders.Replace(args[i])
	}
	p, err := startProcess(args, env, io.MultiWriter(&c.output, c.Output))
	if err != nil {
		return nil, err
	}
	return p, nil
}

func (c *command) close() {
	_ = os.RemoveAll(c.dir) // it is a temporary directory
}

// environment returns the variables and the placeholders of an instance.
func (c *command) environment(instance int) ([]string, *strings.Replacer) {
	brokers, registry, state, n := strings.Join(c.cluster.Addrs(), ","), c.cluster.RegistryURL(), filepath.Join(c.dir, "state"), strconv.Itoa(instance)
	env := []string{"MILLRACE_BROKERS=" + brokers, "KAFKA_BOOTSTRAP_SERVERS=" + brokers, "MILLRACE_REGISTRY=" + registry,
		"SCHEMA_REGISTRY_URL=" + registry, "MILLRACE_STATE_DIR=" + state, "MILLRACE_INSTANCE=" + n}
	return env, strings.NewReplacer("{brokers}", brokers, "{registry}", registry, "{dir}", state, "{instance}", n)
}

// shell runs a command of the user while the program is down.
func (c *command) shell(ctx context.Context, script string, more ...string) (*verdict.CommandResult, error) {
	var output tail
	env, _ := c.environment(1)
	// The shell expands the variables, so their values are never parsed as commands.
	script = strings.NewReplacer("{brokers}", "${MILLRACE_BROKERS}", "{registry}", "${MILLRACE_REGISTRY}", "{dir}", "${MILLRACE_STATE_DIR}").Replace(script)
	p, err := startProcess([]string{"/bin/sh", "-c", script}, append(env, more...), io.MultiWriter(&output, c.Output))
	if err != nil {
		return nil, err
	}
	limit := clusterTimeout + c.Patience
	select {
	case <-p.done:
	case <-ctx.Done():
		err = ctx.Err()
	case <-time.After(limit):
		err = fmt.Errorf("it still runs after %v; if it is only slow, raise --patience", limit)
	}
	p.kill()
	return &verdict.CommandResult{Error: p.failure(false), Output: output.String()}, err
}

// setUp creates the state directory, and runs the setup command.
func (c *command) setUp(ctx context.Context) (err error) {
	if c.dir, err = os.MkdirTemp("", "millrace-chaos-"); err != nil {
		return err
	}
	if err := os.Mkdir(filepath.Join(c.dir, "state"), 0o700); err != nil || c.Setup == "" {
		return err
	}
	result, err := c.shell(ctx, c.Setup)
	if err != nil {
		return fmt.Errorf("--setup: %w", err)
	}
	if result.Error != "" {
		return fmt.Errorf("--setup failed with %s: %q", result.Error, result.Output[max(0, len(result.Output)-500):])
	}
	return nil
}

// check exports the topics, and runs the check command.
func (c *command) check(ctx context.Context, topics map[string][]*verdict.Record) (*verdict.CommandResult, error) {
	dir := filepath.Join(c.dir, "topics")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	for name, records := range topics {
		if err := export(filepath.Join(dir, name+".jsonl"), records); err != nil {
			return nil, fmt.Errorf("exporting topic %s: %w", name, err)
		}
	}
	result, err := c.shell(ctx, c.Expect.Check, "MILLRACE_TOPICS_DIR="+dir)
	if err != nil {
		return nil, fmt.Errorf("--check: %w", err)
	}
	return result, nil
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
