package shop

import (
	"context"
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"
)

// TestRandom prints whatever differs between the runs of an ordinary test, and fails with the seeds 2 and 4.
func TestRandom(t *testing.T) {
	var workers sync.WaitGroup
	for worker := range map[int]bool{1: true, 2: true, 3: true, 4: true} {
		workers.Go(func() {
			time.Sleep(rand.N(10 * time.Minute))
			fmt.Println(worker, time.Now().UnixNano(), cryptorand.Text(), new(int))
		})
	}
	workers.Wait()
	if seed := os.Getenv("MILLRACE_SEED"); seed == "2" || seed == "4" {
		t.Errorf("the order of %s is lost", os.Getenv("CUSTOMER"))
	}
}

func TestWorksServers(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "paid")
	}))
	defer server.Close()
	wildcard, err := net.Listen("tcp4", "0.0.0.0:8080")
	if err != nil {
		t.Fatal(err)
	}
	defer wildcard.Close()
	go server.Config.Serve(wildcard)
	for _, url := range []string{server.URL, "http://localhost:8080"} {
		response, err := http.Get(url)
		if err != nil {
			t.Fatal(err)
		}
		if body, _ := io.ReadAll(response.Body); string(body) != "paid" {
			t.Errorf("%s: got %q, want paid", url, body)
		}
	}
	server.Close()
	if _, err := net.Dial("tcp", server.Listener.Addr().String()); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a closed server: got %v, want a refusal", err)
	}
}

func TestWorksFiles(t *testing.T) {
	order, err := os.ReadFile("testdata/order.txt")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	draft, final := filepath.Join(dir, "a", "draft"), filepath.Join(dir, "final")
	err = errors.Join(os.MkdirAll(filepath.Dir(draft), 0o777), os.WriteFile(draft, order, 0o666),
		os.Rename(draft, final))
	if got, _ := os.ReadFile(final); err != nil || string(got) != "three apples\n" {
		t.Errorf("got %q and %v, want the order", got, err)
	}
	for _, name := range []string{"testdata/order.txt", "new.txt", "/new.txt", os.Getenv("MACHINE_FILE")} {
		if os.WriteFile(name, nil, 0o666) == nil {
			t.Errorf("got no error from writing %s, want one", name)
		}
	}
	if secret := os.Getenv("MACHINE_SECRET"); secret != "" {
		t.Errorf("got the machine's variable %q, want none", secret)
	}
}

func TestWorksSignalsAndZones(t *testing.T) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	time.Sleep(30 * time.Minute)
	stop()
	<-ctx.Done()
	if _, err := time.LoadLocation("Europe/Berlin"); err != nil {
		t.Error(err)
	}
}

// TestWorksControlFlow resumes functions at the places that the rewriting of jumps must keep: after a switch of
// goroutines, a larger stack, a collection and a recovered panic.
func TestWorksControlFlow(t *testing.T) {
	var descend func(depth int) (sum int)
	descend = func(depth int) (sum int) {
		for i := range 3 {
			if i == 1 && depth > 0 {
				defer func() { sum += recover().(int) }()
				runtime.Gosched()
				sum += descend(depth - 1)
				panic(depth)
			}
		}
		runtime.GC()
		return 0
	}
	if got := descend(1000); got != 500500 {
		t.Errorf("got %d, want 500500", got)
	}
}

func TestSubtests(t *testing.T) {
	t.Run("good", func(*testing.T) {})
	t.Run("bad", func(t *testing.T) { t.Fail() })
}

func TestSkips(t *testing.T) { t.Skip("not today") }

// The scheduler allocates the goroutine of a timer. Go's memory profiler crashes if it samples that allocation, and the
// address of the goroutine that ran last looks like one of code, which begins at 256 MiB.
func TestWorksManyTimers(t *testing.T) {
	low := make([]byte, 256<<20)
	var fired sync.WaitGroup
	for i := range 20_000 {
		fired.Add(1)
		time.AfterFunc(time.Duration(i)*time.Millisecond, func() {
			fired.Done()
			select {}
		})
	}
	fired.Wait()
	runtime.KeepAlive(low)
}
