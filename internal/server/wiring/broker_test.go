package wiring_test

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace"
	"millrace/net/ports"
)

func start(t testing.TB, o millrace.Options) *millrace.Broker {
	t.Helper()
	b, err := millrace.Start(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close() })
	return b
}

func client(t testing.TB, b *millrace.Broker, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(b.Addr()))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// TestBrokers runs brokers side by side in one process. They share nothing, and each has its data again later.
func TestBrokers(t *testing.T) {
	dirs := []string{t.TempDir(), t.TempDir()}
	for _, dir := range dirs {
		b := start(t, millrace.Options{Dir: dir})
		if err := b.CreateTopic(millrace.Topic{Name: "names", Configs: map[string]string{"retention.ms": "-1"}}); err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		if err := client(t, b).ProduceSync(t.Context(), &kgo.Record{Topic: "names", Value: []byte(dir)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if dir == dirs[0] {
			continue // goes on beside the other one
		}
		if err := b.Close(); err != nil {
			t.Fatal(err)
		}
		again := start(t, millrace.Options{Dir: dir})
		fetched := client(t, again, kgo.ConsumeTopics("names")).PollFetches(t.Context())
		if err := fetched.Err(); err != nil {
			t.Fatal(err)
		}
		if got := fetched.Records(); len(got) != 1 || string(got[0].Value) != dir {
			t.Errorf("the broker of %s has %d records, the first is %s", dir, len(got), got[0].Value)
		}
	}
}

// TestStopResetsNewConnections: a client that has just come to a broker that stops sees a reset. franz-go gives records up when the first
// thing that it reads is a clean end.
func TestStopResetsNewConnections(t *testing.T) {
	b := start(t, millrace.Options{Dir: t.TempDir()})
	c, err := net.Dial("tcp", b.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := client(t, b).Ping(t.Context()); err != nil { // the broker has taken the connection before this one
		t.Fatal(err)
	}
	if err := b.Stop(); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the connection ends with %v", err)
	}
}

// TestLeavesNothing starts and ends brokers, also ones that cannot start, and looks at what is left of them.
func TestLeavesNothing(t *testing.T) {
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	start(t, millrace.Options{}).Close() // what the runtime and the net package keep is there from now on
	goroutines, files := runtime.NumGoroutine(), openFiles()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		b, err := millrace.Start(t.Context(), millrace.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if err := b.Close(); err != nil {
			t.Error(err)
		}
		if err := b.Close(); err != nil {
			t.Errorf("closed twice: %v", err)
		}
		if err := b.Wait(); err != nil {
			t.Errorf("closed, and Wait says %v", err)
		}
		if _, err := millrace.Start(t.Context(), millrace.Options{Listen: taken.Addr().String()}); err == nil {
			t.Error("an address that is taken was taken again")
		}
	}
	taken.Close()
	// A goroutine that has done its work still counts until it is scheduled for the last time.
	for i := 0; i < 1000 && runtime.NumGoroutine() > goroutines; i++ {
		time.Sleep(10 * time.Millisecond)
	}
	if now := runtime.NumGoroutine(); now > goroutines {
		stacks := make([]byte, 1<<20)
		t.Errorf("%d goroutines, %d before\n%s", now, goroutines, stacks[:runtime.Stack(stacks, true)])
	}
	if now := openFiles(); now > files {
		t.Errorf("%d open files, %d before", now, files)
	}
	if left, _ := filepath.Glob(filepath.Join(temporary, "*")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

// openFiles counts the descriptors of this process, where the system tells them.
func openFiles() int {
	list, _ := os.ReadDir("/proc/self/fd")
	return len(list)
}

func TestErrors(t *testing.T) {
	dir := t.TempDir()
	b := start(t, millrace.Options{Dir: dir})
	ended, end := context.WithCancel(t.Context())
	end()
	free := ports.For(t, 1)[0]
	for _, c := range []struct {
		name    string
		ctx     context.Context
		options millrace.Options
		is      error
		says    string
	}{
		{"directory in use", t.Context(), millrace.Options{Dir: dir}, millrace.ErrLocked, "in use"},
		{"two brokers", t.Context(), millrace.Options{Peers: []millrace.Peer{{Node: 1, Addr: "127.0.0.1:1"}, {Node: 2, Addr: "127.0.0.1:2"}}}, millrace.ErrConfig, "one, three or five"},
		{"two directories", t.Context(), millrace.Options{Properties: map[string]string{"log.dirs": "a,b"}}, millrace.ErrConfig, "a,b"},
		{"log.dirs in use", t.Context(), millrace.Options{Properties: map[string]string{"log.dirs": dir}}, millrace.ErrLocked, "in use"},
		{"two listeners on one port", t.Context(), millrace.Options{Properties: map[string]string{
			"listeners": "A://" + free + ",B://" + free, "listener.security.protocol.map": "A:PLAINTEXT,B:PLAINTEXT",
		}}, nil, "in use by the listener A"},
		{"context ended", ended, millrace.Options{}, context.Canceled, ""},
		{"wrong config", t.Context(), millrace.Options{Properties: map[string]string{"log.retention.ms": "soon"}}, nil, "log.retention.ms"},
		{"no certificate", t.Context(), millrace.Options{Certificates: millrace.Certificates{Certificate: "nowhere.pem"}}, os.ErrNotExist, "nowhere.pem"},
	} {
		_, err := millrace.Start(c.ctx, c.options)
		if err == nil || (c.is != nil && !errors.Is(err, c.is)) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: got %v, want an error that wraps %v and contains %q", c.name, err, c.is, c.says)
		}
	}
	if err := b.CreateTopic(millrace.Topic{Name: "one"}); err != nil {
		t.Error(err)
	}
	if err := b.CreateTopic(millrace.Topic{Name: "one"}); !errors.Is(err, millrace.ErrTopicExists) {
		t.Errorf("made twice: %v", err)
	}
	if err := b.CreateTopic(millrace.Topic{Name: "a b"}); err == nil || !strings.Contains(err.Error(), "'a b'") {
		t.Errorf("a name with a space: %v", err)
	}
}
