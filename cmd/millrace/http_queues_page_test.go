//go:build unix

package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	embedded "millrace"
	"millrace/cmd/internal/children"
	"millrace/internal/server/web/webtest"
)

// The work that the test gives the manual's workers. It prints each job. The job "slow" blocks beyond its lock,
// "flaky" fails at its first delivery, and "last" lasts until after a SIGTERM.
const (
	shellWork = `read -r job; printf '%s\n' "$job"
		case $job in *'"slow"'*) sleep 17 ;; *'"last"'*) sleep 2 ;;
		*'"flaky"'*'"delivery_count":1,'*) exit 1 ;; esac`
	scriptPrint = "console.log(JSON.stringify(job));"
	scriptWork  = scriptPrint + `
		if (job.value === "slow") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 17000);
		if (job.value === "last") await sleep(2000);
		if (job.value === "flaky" && job.delivery_count === 1) throw new Error("flaky");`
)

// TestHTTPQueueWorkers runs the workers of docs/http-queues.md.
func TestHTTPQueueWorkers(t *testing.T) {
	if testing.Short() {
		t.Skip("a job must outlast its lock")
	}
	t.Parallel()
	for _, w := range []struct {
		language, program, needs, file string
		arguments                      []string
	}{
		{"shell", "sh", "curl", "docs/workers/worker.sh", []string{"sh", "-c", shellWork}},
		{"JavaScript", "node", "node", "docs/workers/worker.mjs", nil},
	} {
		t.Run(w.language, func(t *testing.T) {
			if _, err := exec.LookPath(w.needs); err != nil {
				t.Skip(err)
			}
			t.Parallel()
			code := pageText(t, w.file)
			file := filepath.Join(t.TempDir(), filepath.Base(w.file))
			noError(t, os.WriteFile(file, []byte(strings.Replace(code, scriptPrint, scriptWork, 1)), 0o644))
			checkHTTPWorker(t, func(url, group string) *exec.Cmd {
				return exec.Command(w.program, append([]string{file, url, group}, w.arguments...)...)
			})
		})
	}
}

func checkHTTPWorker(t *testing.T, command func(url, group string) *exec.Cmd) {
	const group = "a&b c"
	behindProxy := func(o *embedded.Options) { o.APIs.OnHTTP = "on" }
	c := webtest.Start(t, webtest.Options{Change: behindProxy})
	c.ConfigureGroup(group, "share.auto.offset.reset=earliest", "millrace.share.order=key",
		"share.record.lock.duration.ms=15000")
	c.Topic("jobs", 2)
	// The jobs have one key, so each is delivered only after the one before it was accepted.
	for _, value := range []string{`{"receipt":"$(exit) %s \n"}`, "flaky", "slow", "last"} {
		c.Admin().Do("POST", "/t/jobs?key=k", value).Want(200)
	}
	out, err := os.Create(filepath.Join(t.TempDir(), "out"))
	noError(t, err)
	defer out.Close()
	worker := command(closeFirstAccept(t, c.URL(0))+"/t/jobs", group)
	worker.Stdout, worker.Stderr = out, out
	children.Of(t).Add(worker)
	noError(t, worker.Start())
	want := []string{`"{\"receipt\":\"$(exit) %s \\n\"}" 1`, `"flaky" 1`, `"flaky" 2`, `"slow" 1`, `"last" 1`}
	job := regexp.MustCompile(`"value":(.*),"format":"text","headers":{},"delivery_count":(\d+),`)
	var printed []byte
	eventually(t, "the worker's jobs", func() bool {
		printed, err = os.ReadFile(out.Name())
		return err != nil || len(job.FindAll(printed, -1)) >= len(want)
	})
	noError(t, err)
	var got []string
	for _, m := range job.FindAllSubmatch(printed, -1) {
		got = append(got, fmt.Sprintf("%s %s", m[1], m[2]))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the deliveries %q, want %q; the worker printed:\n%s", got, want, printed)
	}
	noError(t, worker.Process.Signal(syscall.SIGTERM))
	noError(t, worker.Wait())
	c.Admin().Get("/metrics").Want(200, `millrace_queue_acknowledgements_total{type="accept"} 4`)
}

// closeFirstAccept returns the URL of a proxy that closes the connection of the first accept.
func closeFirstAccept(t *testing.T, broker string) string {
	target, err := url.Parse(broker)
	noError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	var closed atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.RequestURI, "accept") && !closed.Swap(true) {
			panic(http.ErrAbortHandler)
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}
