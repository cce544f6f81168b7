//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func installStreams(ctx context.Context) (runner, error) {
	dir, err := installSuite(ctx)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, p *place, r *report) {
		s := &suite{dir: dir, p: p}
		defer s.end()
		r.is(suiteVersion())
		r.check(ctx, p, "tools", "word count", func(ctx context.Context) (string, error) {
			return wordCountDetail, s.countWords(ctx, "compat-streams", "classic", "classic", nil)
		})
		r.check(ctx, p, "kills", "exactly once", func(ctx context.Context) (string, error) { return s.moveByStreams(ctx, "classic") })
	}, nil
}

func installConnect(ctx context.Context) (runner, error) {
	dir, err := installSuite(ctx)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, p *place, r *report) {
		s := &suite{dir: dir, p: p}
		defer s.end()
		r.is(suiteVersion())
		files, err := os.MkdirTemp("", "compat-connect-")
		if err != nil {
			r.add(p, "tools", "distributed worker, file source and sink", failed, err.Error())
			return
		}
		defer os.RemoveAll(files)
		r.check(ctx, p, "tools", "distributed worker, file source and sink", func(ctx context.Context) (string, error) { return s.connect(ctx, files) })
		r.check(ctx, p, "tools", "exactly-once source", func(ctx context.Context) (string, error) { return s.killWorker(ctx, files) })
	}, nil
}

// settled is several times offset.flush.interval.ms: a worker that is stopped before it has committed, and has no time for it
// on a busy machine, may copy lines again, which at least once allows.
const settled = 2 * time.Second

// connected is the topic that the lines of the file go into.
const connected = "compat-connect"

// connect runs a worker whose offsets, configs and status are in compacted topics: a file goes into a topic and from there into
// another file. The worker is stopped and started again, and goes on where it was.
func (s *suite) connect(ctx context.Context, dir string) (string, error) {
	const t = connected
	if err := s.create(ctx, t, 1); err != nil {
		return "", err
	}
	w, err := newWorker(s, dir)
	if err != nil {
		return "", err
	}
	var want strings.Builder
	add := func(mark string) error {
		for i := range 100 {
			fmt.Fprintf(&want, "%s %d\n", mark, i)
		}
		return os.WriteFile(filepath.Join(dir, "in"), []byte(want.String()), 0o644)
	}
	arrived := func() error {
		return until(ctx, "the lines are in the other file", func() (bool, error) {
			got, err := os.ReadFile(filepath.Join(dir, "out"))
			if err == nil && string(got) != want.String() {
				err = differs(string(got), want.String())
			}
			return err == nil, err
		})
	}
	if err := add("first"); err != nil {
		return "", err
	}
	err = w.running(ctx, func() error {
		for _, c := range []string{
			fmt.Sprintf(`{"name":"source","config":{"connector.class":"FileStreamSource","tasks.max":"1","batch.size":"100","file":%q,"topic":%q}}`, filepath.Join(dir, "in"), t),
			fmt.Sprintf(`{"name":"sink","config":{"connector.class":"FileStreamSink","tasks.max":"1","file":%q,"topics":%q,"consumer.override.auto.offset.reset":"earliest"}}`, filepath.Join(dir, "out"), t),
		} {
			if err := w.post(ctx, c); err != nil {
				return err
			}
		}
		defer time.Sleep(settled)
		return arrived()
	})
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, w.tail())
	}
	if err := add("second"); err != nil {
		return "", err
	}
	if err := w.running(ctx, arrived); err != nil {
		return "", fmt.Errorf("after the restart: %w: %s", err, w.tail())
	}
	for _, topic := range []string{"compat-connect-configs", "compat-connect-offsets", "compat-connect-status"} {
		out, err := s.tool(ctx, "", "TopicCommand", "--describe", "--topic", topic)
		if err := expect(out, err, "cleanup.policy=compact"); err != nil {
			return "", err
		}
	}
	return "200 lines through a topic, each once and in order; the worker restarted between, with its state in compacted topics", nil
}

// killWorker kills the worker of connect while its source fills the topic, and wants every line there once in the end. The sink
// is left out: what a killed one had written to its file is written again.
func (s *suite) killWorker(ctx context.Context, dir string) (string, error) {
	w, err := newWorker(s, dir)
	if err != nil {
		return "", err
	}
	in := filepath.Join(dir, "in")
	before, err := os.ReadFile(in)
	if err != nil {
		return "", err
	}
	var want strings.Builder
	want.WriteString(string(before))
	for i := range 5000 {
		want.WriteString(fmt.Sprintln("third", i))
	}
	if err := os.WriteFile(in, []byte(want.String()), 0o644); err != nil {
		return "", err
	}
	there := func() (string, error) {
		ends, err := onClusterValue(s.p, func(c *cluster) (kadm.ListedOffsets, error) {
			return kadm.NewClient(c).ListCommittedOffsets(ctx, connected)
		})
		if err != nil {
			return "", err
		}
		records, err := readUntil(ctx, s.p, ends, kgo.ReadCommitted())
		var lines strings.Builder
		for _, r := range records {
			lines.Write(append(r.Value, '\n'))
		}
		return lines.String(), err
	}
	err = w.running(ctx, func() error {
		defer w.cmd.Process.Kill() //nolint:errcheck // it may have ended by itself
		return until(ctx, "a part of the lines is in the topic", func() (bool, error) {
			got, err := there()
			return strings.Contains(got, "third"), err
		})
	})
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, w.tail())
	}
	err = w.running(ctx, func() error {
		return until(ctx, "every line is in the topic once", func() (bool, error) {
			got, err := there()
			if err == nil && got != want.String() {
				err = differs(got, want.String())
			}
			return err == nil, err
		})
	})
	if err != nil {
		err = fmt.Errorf("after the kill: %w: %s", err, w.tail())
	}
	return "5,000 more lines; the worker is killed halfway; each is in the topic once, and in order", err
}

// differs says where the lines of two texts part.
func differs(got, want string) error {
	g, w := strings.Split(got, "\n"), strings.Split(want, "\n")
	n := 0
	for n < min(len(g), len(w)) && g[n] == w[n] {
		n++
	}
	return fmt.Errorf("%d lines instead of %d; from line %d on %q instead of %q", len(g)-1, len(w)-1, n+1, g[n:min(n+3, len(g))], w[n:min(n+3, len(w))])
}
