package main

import (
	"bufio"
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"millrace/cmd/internal/broker"
	"millrace/cmd/internal/install"
)

//go:embed job.py requirements.txt
var jobFiles embed.FS

// jobPauses are the seconds between the transactions of each job. The first job meets a broker while it stops, and the
// second only afterwards.
var jobPauses = []int{1, 7}

// jobPatience turns a job that hangs into a failure.
const jobPatience = 2 * time.Minute

// job is a process of job.py.
type job struct {
	name    string
	input   io.Closer
	commits atomic.Int64
	// ended is closed when the process has ended with err.
	ended chan struct{}
	err   error
}

// restartUnderJobs restarts each node in turn, while librdkafka's exactly-once jobs run. Each job must commit again
// before the next restart, because any change of a broker's state can end the client's wait for a lost coordinator.
func (d *demo) restartUnderJobs(ctx context.Context) error {
	if len(d.cluster.Nodes) < 3 {
		return errors.New("the phase rolling-jobs needs --nodes 3 or more")
	}
	spec := install.Spec{Name: "demo-python", Files: jobFiles, Sources: []string{"job.py", "requirements.txt"}}
	home, err := spec.Dir(func(dir string) error { return install.Venv(ctx, dir) })
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var jobs []*job
	for _, seconds := range jobPauses {
		j, err := d.startJob(ctx, home, seconds)
		if err != nil {
			return err
		}
		jobs = append(jobs, j)
	}
	if err := awaitCommits(ctx, jobs); err != nil {
		return err
	}
	for _, node := range d.cluster.Nodes {
		if err := d.restartNode(ctx, node, jobs[0].name+"-out"); err != nil {
			return err
		}
		if err := awaitCommits(ctx, jobs); err != nil {
			return fmt.Errorf("after the restart of %s: %w", node.Name, err)
		}
		fmt.Printf("rolling-jobs: both jobs have committed after the restart of %s\n", node.Name)
	}
	for _, j := range jobs {
		if err := j.finish(); err != nil {
			return err
		}
		fmt.Printf("rolling-jobs: %s copied %d records exactly once\n", j.name, j.commits.Load())
	}
	return nil
}

// restartNode stops a node for long enough that clients notice, and waits until a topic's replicas are in sync again.
func (d *demo) restartNode(ctx context.Context, node *broker.Broker, topic string) error {
	if err := node.Stop(); err != nil {
		return err
	}
	time.Sleep(settle)
	if err := d.start(ctx, node); err != nil {
		return err
	}
	_, err := d.awaitLeaders(ctx, topic)
	return err
}

func (d *demo) startJob(ctx context.Context, home string, seconds int) (*job, error) {
	j := &job{name: fmt.Sprintf("demo-job-%ds", seconds), ended: make(chan struct{})}
	for _, topic := range []string{j.name + "-in", j.name + "-out"} {
		if err := createTopic(ctx, d.at(), topic, partitions, 3); err != nil {
			return nil, err
		}
	}
	python, script := filepath.Join(home, "bin", "python"), filepath.Join(home, "job.py")
	cmd := exec.CommandContext(ctx, python, script, d.at(), j.name, strconv.Itoa(seconds))
	cmd.Stderr = os.Stderr
	output, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if j.input, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		for lines := bufio.NewScanner(output); lines.Scan(); {
			j.commits.Add(1)
		}
		j.err = cmd.Wait()
		close(j.ended)
	}()
	return j, nil
}

// awaitCommits waits until each job has committed a transaction that began after the call.
func awaitCommits(ctx context.Context, jobs []*job) error {
	ctx, cancel := context.WithTimeout(ctx, jobPatience)
	defer cancel()
	wanted := make([]int64, len(jobs))
	for i, j := range jobs {
		wanted[i] = j.commits.Load() + 2
	}
	for i, j := range jobs {
		for j.commits.Load() < wanted[i] {
			select {
			case <-j.ended:
				return fmt.Errorf("%s has ended after %d transactions: %v", j.name, j.commits.Load(), j.err)
			case <-ctx.Done():
				return fmt.Errorf("%s hangs after %d transactions: %w", j.name, j.commits.Load(), ctx.Err())
			case <-time.After(100 * time.Millisecond):
			}
		}
	}
	return nil
}

// finish ends the job, which then checks its output.
func (j *job) finish() error {
	if err := j.input.Close(); err != nil {
		return fmt.Errorf("ending %s: %w", j.name, err)
	}
	select {
	case <-j.ended:
	case <-time.After(jobPatience):
		return fmt.Errorf("%s does not end", j.name)
	}
	if j.err != nil {
		return fmt.Errorf("%s: %w", j.name, j.err)
	}
	return nil
}
