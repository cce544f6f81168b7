//go:build wasip1

package replay

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"millrace/millracetest"
)

func TestFranzGo(t *testing.T) { deliverThroughFaults(t, franzGo) }
func TestSarama(t *testing.T)  { deliverThroughFaults(t, saramaClient) }
func TestKafkaGo(t *testing.T) { deliverThroughFaults(t, kafkaGo) }

// deliverThroughFaults checks that two members of a group receive each acknowledged record.
func deliverThroughFaults(t *testing.T, l library) {
	const records = 40
	cluster := millracetest.NewCluster(t, 3)
	cluster.Topic(topic, 3)
	ctx, cancel := context.WithCancel(t.Context())
	var members sync.WaitGroup
	defer members.Wait()
	defer cancel()
	var received sync.Map
	for member := range 2 {
		members.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(time.Second) {
				err := l.consume(ctx, cluster.Addrs(), func(value string) {
					t.Logf("%s: member %d has received %s", time.Now().Format(time.RFC3339Nano), member, value)
					received.Store(value, true)
				})
				t.Logf("member %d has ended: %v", member, err)
			}
		})
	}
	write, end, err := l.producer(cluster.Addrs())
	if err != nil {
		t.Fatal(err)
	}
	defer end()
	for i := range records {
		for write(ctx, fmt.Sprint(i)) != nil {
			time.Sleep(time.Second)
		}
		time.Sleep(200 * time.Millisecond)
		switch i {
		case 10:
			cluster.PowerOff(cluster.Leader(topic, 0))
		case 25:
			cluster.Isolate(cluster.GroupCoordinator(group))
			time.Sleep(5 * time.Second)
			cluster.Heal()
		case 20, 30:
			cluster.Recover()
		}
	}
	deadline := time.Now().Add(5 * time.Minute)
	for i := 0; i < records; {
		if _, ok := received.Load(fmt.Sprint(i)); ok {
			i++
		} else if time.Now().After(deadline) {
			t.Fatalf("got no record %d, want every acknowledged one", i)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// TestImpatient is meant to fail under some seeds, which shows that they vary the delays of network and disks.
func TestImpatient(t *testing.T) {
	cluster := millracetest.NewCluster(t, 3)
	cluster.Topic(topic, 1)
	write, end, err := franzGo.producer(cluster.Addrs())
	if err != nil {
		t.Fatal(err)
	}
	defer end()
	if err := write(t.Context(), "connects"); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	err = write(t.Context(), "is timed")
	const median = 4 * time.Millisecond // over all seeds
	if took := time.Since(began); err != nil || took > median {
		t.Errorf("got %v after %v, want an acknowledgement within %v", err, took, median)
	}
}
