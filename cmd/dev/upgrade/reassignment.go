package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/system/ctxtime"
)

const (
	reassignedTopic = "reassigned"
	// A copy of reassignedBytes at reassignedRate bytes a second takes over an hour, and so outlasts every restart.
	reassignedBytes = 8 << 20
	reassignedRate  = 2000
)

// reassignments moves one replica of a partition that has two, and that is being written to.
type reassignments struct {
	*mixed
	admin *kadm.Client
}

// rollDuringReassignments takes all brokers to the new release and back during one reassignment, which the old release
// completes. A second one lasts through roll, and so completes at the new feature level.
func (m *mixed) rollDuringReassignments(ctx context.Context) (err error) {
	if _, err := m.cli(ctx, "balance", "pause"); err != nil {
		return err
	}
	l, err := startLoad(ctx, m.cluster.Brokers(), reassignedTopic, 1, 2)
	if err != nil {
		return err
	}
	m.loads = append(m.loads, l)
	defer func() { err = errors.Join(err, l.stop()) }()
	for range reassignedBytes >> 15 {
		incompressible := make([]byte, 1<<15)
		rand.Read(incompressible)
		result := l.client.ProduceSync(ctx, &kgo.Record{Value: incompressible})[0]
		l.note(result.Record, result.Err)
	}
	r := reassignments{m, kadm.NewClient(l.client)}
	if err := r.around(ctx, m.rollUpAndBack); err != nil {
		return err
	}
	return r.around(ctx, m.roll)
}

func (m *mixed) rollUpAndBack(ctx context.Context) error {
	for _, binary := range []string{m.new, m.old} {
		for node := range m.cluster.Nodes {
			if err := m.restart(ctx, node, binary); err != nil {
				return fmt.Errorf("broker %d with %s: %w", node+1, binary, err)
			}
		}
	}
	fmt.Println("all brokers have run the new release, and run the old one again")
	return nil
}

// around starts a throttled reassignment before the restarts, and completes it after them.
func (r reassignments) around(ctx context.Context, restarts func(context.Context) error) error {
	from, err := r.awaitReplicas(ctx, func(replicas []int32) bool { return len(replicas) == 2 })
	if err != nil {
		return err
	}
	to := []int32{1 + 2 + 3 - from[0] - from[1], from[1]}
	_, err = r.cli(ctx, "move", "start", reassignedTopic+":0", "--to", fmt.Sprintf("%d,%d", to[0], to[1]), "--exactly",
		"--throttle", fmt.Sprint(reassignedRate))
	if err != nil {
		return err
	}
	if err := restarts(ctx); err != nil {
		return err
	}
	list, err := r.cli(ctx, "move", "list")
	if err != nil {
		return err
	}
	if !strings.Contains(list, reassignedTopic) {
		return fmt.Errorf("after the restarts: got %q, want the reassignment of %s", list, reassignedTopic)
	}
	if _, err := r.cli(ctx, "move", "throttle", "off"); err != nil {
		return err
	}
	if _, err := r.awaitReplicas(ctx, func(replicas []int32) bool { return slices.Equal(replicas, to) }); err != nil {
		return err
	}
	fmt.Printf("the reassignment from %v to %v has outlasted the restarts, and is complete\n", from, to)
	return r.await(ctx, "cluster", "health")
}

// awaitReplicas returns the partition's replicas once they match, and are in sync.
func (r reassignments) awaitReplicas(ctx context.Context, match func([]int32) bool) ([]int32, error) {
	for {
		metadata, err := r.admin.Metadata(kadm.WithAuthorizedOps(ctx), reassignedTopic) // the option bypasses the cache
		p := metadata.Topics[reassignedTopic].Partitions[0]
		if match(p.Replicas) && len(p.ISR) == len(p.Replicas) {
			return p.Replicas, nil
		}
		if timeout := ctxtime.Sleep(ctx, 100*time.Millisecond); timeout != nil {
			return nil, fmt.Errorf("%s has the replicas %v and the ISR %v: %w",
				reassignedTopic, p.Replicas, p.ISR, errors.Join(err, timeout))
		}
	}
}
