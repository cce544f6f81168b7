package testcluster

import (
	"errors"
	"io"
	"os"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node/host"
)

func TestMovesStay(t *testing.T) {
	inBubble(t, 3, func(t *testing.T, c *Cluster) {
		cl, ctx := client(t, c), t.Context()
		for _, to := range []int32{2, 3, 1} {
			_, err := c.MoveLeader(ctx, "t", 0, to)
			must(t, err)
			for _, kind := range []CoordinatorType{Group, Transaction} {
				_, err = c.MoveCoordinator(ctx, kind, "key", to)
				must(t, err)
			}
			time.Sleep(25 * time.Second) // preferred leaders are restored every ten seconds
			metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, cl)
			must(t, err)
			for _, topic := range metadata.Topics {
				if got := topic.Partitions[0].Leader; *topic.Topic == "t" && got != to {
					t.Errorf("clients are told the leader %d, want %d", got, to)
				}
			}
			for _, kind := range []CoordinatorType{Group, Transaction} {
				found, err := (&kmsg.FindCoordinatorRequest{CoordinatorKey: "key", CoordinatorType: int8(kind)}).RequestWith(ctx, cl)
				must(t, err)
				if found.NodeID != to {
					t.Errorf("clients are told the coordinator %d of type %d, want %d", found.NodeID, kind, to)
				}
			}
		}
		must(t, c.Kill(2))
		if _, err := c.MoveLeader(ctx, "t", 0, 2); err == nil {
			t.Error("a move to a broker that is down succeeded, want an error")
		}
		if to, err := c.MoveLeader(ctx, "t", 0, 0); to != 3 {
			t.Errorf("a move to any other broker: got %d, %v, want 3", to, err)
		}
	})
}

func TestRestartWithoutQuorum(t *testing.T) {
	inBubble(t, 3, func(t *testing.T, c *Cluster) {
		want := []string{produce(t, client(t, c), "kept")}
		must(t, c.PowerOff())
		must(t, c.Restart(1))
		must(t, c.Restart(1)) // ends a start that waits
		if _, err := c.Leader(t.Context(), "t", 0); !errors.Is(err, ErrNoQuorum) || c.Broker(1) != nil {
			t.Errorf("with one of three brokers: got %v and the broker %v, want %v and none", err, c.Broker(1), ErrNoQuorum)
		}
		time.Sleep(2 * time.Minute)
		must(t, c.Restart(2))
		wantRecords(t, c, want)
	})
}

// apiVersions is a request of version 0 with its size.
var apiVersions = []byte{0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xff}

func TestSilentFaultsKeepConnections(t *testing.T) {
	for _, fault := range []func(*Cluster, int32) error{(*Cluster).Pause, (*Cluster).Isolate} {
		inBubble(t, 1, func(t *testing.T, c *Cluster) {
			conn, err := c.Dial(t.Context(), "tcp", c.Addrs()[0])
			must(t, err)
			read := func(what string, want error) {
				t.Helper()
				conn.SetReadDeadline(time.Now().Add(5 * time.Second))
				if _, err := conn.Read(make([]byte, 1<<16)); !errors.Is(err, want) {
					t.Errorf("read %s: got %v, want %v", what, err, want)
				}
			}
			synctest.Wait()
			must(t, fault(c, 1))
			_, err = conn.Write(apiVersions)
			must(t, err)
			read("during the fault", os.ErrDeadlineExceeded)
			must(t, c.Recover(t.Context()))
			synctest.Wait()
			read("after the fault", nil)
			must(t, c.Isolate(1))
			must(t, c.Disconnect(1))
			read("from an isolated broker that has reset the connection", os.ErrDeadlineExceeded)
			if _, err := c.Dial(t.Context(), "tcp", c.Addrs()[0]); !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("dial an isolated broker: got %v, want a timeout", err)
			}
			c.Heal()
			read("after Heal", syscall.ECONNRESET)
		})
	}
}

func TestFullDisksRejectRecords(t *testing.T) {
	inBubble(t, 3, func(t *testing.T, c *Cluster) {
		cl := client(t, c, kgo.RecordRetries(1), kgo.DisableIdempotentWrite())
		want := []string{produce(t, cl, "before")}
		for id := range int32(3) {
			must(t, c.FillDisk(id+1))
		}
		if err := cl.ProduceSync(limited(t), kgo.StringRecord("rejected")).FirstErr(); !errors.Is(err, kerr.KafkaStorageError) {
			t.Errorf("produce to full disks: got %v, want %v", err, kerr.KafkaStorageError)
		}
		wantRecords(t, c, want)
		must(t, c.Recover(t.Context()))
		wantRecords(t, c, append(want, produce(t, cl, "after")))
	})
}

func TestOnlyPowerOffLosesUnsyncedWrites(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, c *Cluster) {
		d := c.members[0].disk
		f, err := d.Create("probe", 0, host.Mode{})
		must(t, err)
		must(t, errors.Join(d.SyncDir(""), c.Kill(1), f.WriteAt(0, []byte("x")), c.Kill(1)))
		if _, err := f.ReadAt(make([]byte, 1), 0); err != nil {
			t.Errorf("read after Kill: got %v, want the byte", err)
		}
		must(t, c.PowerOff(1))
		if _, err := f.ReadAt(make([]byte, 1), 0); err != io.EOF {
			t.Errorf("read after PowerOff: got %v, want %v", err, io.EOF)
		}
	})
}

// TestConcurrentFaults relies on synctest, which fails for a deadlock or a goroutine that outlives Close.
func TestConcurrentFaults(t *testing.T) {
	inBubble(t, 3, func(t *testing.T, c *Cluster) {
		want := []string{produce(t, client(t, c), "kept")}
		var all sync.WaitGroup
		for i, fault := range []func(int32) error{
			c.Kill, c.Restart, c.Restart, c.Stop, c.Pause, c.Resume, c.Isolate, c.Disconnect, c.FillDisk,
			func(id int32) error { return c.PowerOff(id, 1) },
			func(int32) error { return c.Recover(t.Context()) },
			func(id int32) error {
				_, err := c.MoveCoordinator(t.Context(), Group, "g", id)
				return err
			},
		} {
			all.Go(func() {
				for round := range 6 {
					_ = fault(int32((i+round)%3 + 1)) // the others may make it fail
					time.Sleep(time.Duration(i+1) * 70 * time.Millisecond)
				}
			})
		}
		all.Wait()
		must(t, c.Recover(t.Context()))
		wantRecords(t, c, want)
	})
}
