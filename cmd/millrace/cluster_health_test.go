//go:build unix

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/base/release"
	"millrace/internal/client/admin"
	"millrace/net/ports"
)

// processCluster is three brokers as processes, with addresses for a fourth.
type processCluster struct {
	t                  *testing.T
	dir                string
	peer, listen, http []string
	flags              []string
	brokers            [4]*process
}

func startProcessCluster(t *testing.T, flags ...string) *processCluster {
	at := ports.For(t, 11)
	c := &processCluster{t: t, dir: t.TempDir(), peer: at[:3], listen: at[3:7], http: at[7:], flags: flags}
	for id := 1; id <= 3; id++ {
		c.start(id)
	}
	c.must("cluster health --wait --timeout 2m")
	return c
}

func (c *processCluster) data(id int) string { return filepath.Join(c.dir, fmt.Sprint(id)) }

func (c *processCluster) start(id int) {
	how := fmt.Sprintf("--peers=1@%s,2@%s,3@%s", c.peer[0], c.peer[1], c.peer[2])
	if id > 3 {
		how = "--join=" + c.listen[0]
	}
	args := []string{"start", "--node-id", fmt.Sprint(id), how, "--listen", c.listen[id-1], "--http", c.http[id-1], "--data", c.data(id)}
	c.brokers[id-1] = startProcess(c.t, nil, append(args, c.flags...)...)
}

func (c *processCluster) stop(id int, signal os.Signal) {
	c.brokers[id-1].Process.Signal(signal)
	c.brokers[id-1].Wait()
}

func (c *processCluster) args(line string) []string {
	return append(strings.Fields(line), "--brokers="+strings.Join(c.listen[:3], ","))
}

func (c *processCluster) want(line string, code int, text string) string {
	c.t.Helper()
	r := millrace("", c.args(line)...)
	if r.code != code || !strings.Contains(r.out+r.err, text) {
		c.t.Fatalf("millrace %s: got %+v, want exit code %d and %q", line, r, code, text)
	}
	return r.out
}

func (c *processCluster) must(line string) string {
	c.t.Helper()
	return c.want(line, cli.ExitOK, "")
}

func (c *processCluster) awaitReady(id int) {
	c.t.Helper()
	eventually(c.t, fmt.Sprintf("broker %d is ready", id), func() bool {
		text := readyz(c.t, c.http[id-1])
		return strings.Contains(text, "ok  caught up") && !strings.Contains(text, "NO ")
	})
}

// TestRollingRestart follows the procedure in docs/operations.md.
func TestRollingRestart(t *testing.T) {
	t.Parallel()
	c := startProcessCluster(t)
	c.must("topic create orders --partitions 6 --config min.insync.replicas=2")
	for id := 1; id <= 3; id++ {
		c.want(fmt.Sprint("broker can-stop --wait --timeout 2m ", id), cli.ExitOK, fmt.Sprintf("broker %d can stop", id))
		c.stop(id, syscall.SIGTERM)
		if r := millrace("a\n", c.args("produce orders")...); r.code != cli.ExitOK {
			t.Fatalf("produce without broker %d: got %+v, want exit code 0", id, r)
		}
		c.want("cluster health", cli.ExitFailed, fmt.Sprintf("broker %d is down", id))
		c.want(fmt.Sprint("broker can-stop --allow-downtime ", id%3+1), cli.ExitFailed, "controller quorum")
		c.start(id)
		c.want("cluster health --wait --timeout 2m", cli.ExitOK, "healthy: 3 brokers up, 6 partitions in sync")
		c.awaitReady(id)
	}
	if got := c.must("consume orders --from-beginning --count 3"); got != "a\na\na\n" {
		t.Errorf("got the records %q, want three", got)
	}
	c.must("topic create single --partitions 3 --replication-factor 1")
	c.must("cluster health --wait --timeout 2m")
	c.want("broker can-stop 1", cli.ExitFailed, "1 partition: the only replica is on this broker (single-")
	c.want("broker can-stop 1 --allow-downtime --json", cli.ExitOK, `"canStop":true`)
	c.want("broker can-stop 1 --wait --timeout 1s", cli.ExitTimeout, "")
	c.want("broker can-stop 9 --wait", cli.ExitNotFound, "broker 9 does not exist")
	c.want("broker can-stop x", cli.ExitUsage, "is not a broker ID")
}

// TestReplacedBrokerIsNotReady throttles the copy to a broker with a new disk.
func TestReplacedBrokerIsNotReady(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it waits until a dead broker is fenced")
	}
	c := startProcessCluster(t)
	c.must("topic create orders --partitions 3")
	c.must("bench produce --topic orders --records 20000")
	c.must("move throttle 1KB orders")
	c.stop(3, syscall.SIGKILL)
	if err := os.RemoveAll(c.data(3)); err != nil {
		t.Fatal(err)
	}
	c.must("broker replace 3 --timeout 2m")
	c.start(3)
	eventually(t, "only the partitions are missing", func() bool {
		if text := readyz(t, c.http[2]); text != "" && !strings.Contains(text, "NO ") {
			t.Fatalf("got\n%swant a broker that is not ready", text)
		}
		var h health.Report
		r := millrace("", c.args("cluster health --json")...)
		return json.Unmarshal([]byte(r.out), &h) == nil && len(h.Problems) == 1 && h.Problems[0].Partitions == 3 &&
			strings.Contains(readyz(t, c.http[2]), "3 partitions are still being replicated")
	})
	c.want("broker can-stop 2", cli.ExitFailed, "3 partitions: no majority")
	c.want("topic list --under-replicated", cli.ExitOK, "orders")
	var refill struct{ Moves []admin.Reassignment }
	out := c.must("move list --json --timeout 1m")
	if json.Unmarshal([]byte(out), &refill) != nil || !slices.ContainsFunc(refill.Moves, func(m admin.Reassignment) bool { return m.Left > 1e6 && m.Left <= m.Total }) {
		t.Errorf("got %s, want megabytes left to copy", out)
	}
	c.must("move throttle off orders")
	c.awaitReady(3)
	c.must("broker can-stop 2 --wait --timeout 2m")
}

// TestFourthBrokerAndBalanceNow adds a broker without a vote, and takes back an uneven assignment that was made by hand.
func TestFourthBrokerAndBalanceNow(t *testing.T) {
	t.Parallel()
	c := startProcessCluster(t)
	c.must("topic create orders --partitions 4")
	c.must("balance pause")
	c.start(4)
	c.awaitReady(4)
	c.rejectsBadPlans()
	c.must("move start orders --to 2,3,4 --exactly --wait")
	c.want("balance now", cli.ExitRefused, "paused")
	c.must("balance resume")
	c.want("balance plan", cli.ExitOK, "0 reassignments ready to start")
	c.want("balance now --dry-run", cli.ExitOK, "of topic orders were uneven")
	c.want("balance plan", cli.ExitOK, "0 reassignments ready to start")
	c.want("balance now --wait --timeout 2m", cli.ExitOK, "no reassignments remain")
	var told adminapi.BalanceStatus
	if err := json.Unmarshal([]byte(c.must("balance status --json")), &told); err != nil || len(told.Brokers) != 4 {
		t.Fatalf("got %+v and %v, want four brokers", told, err)
	}
	for _, b := range told.Brokers {
		if b.Leads != 1 || b.Partitions != 3 {
			t.Errorf("broker %d leads %d of its %d partitions, want 1 of 3", b.Node, b.Leads, b.Partitions)
		}
	}
	c.want("broker decommission 4", cli.ExitOK, "stop it and run `millrace broker remove 4`")
	c.want("broker decommission 4 --wait", cli.ExitOK, "broker 4 is empty")
	c.want("cluster describe", cli.ExitOK, "alive (drained)")
	c.want("cluster describe --json", cli.ExitOK, fmt.Sprintf(`"version":%q,"peerAddress":%q,"draining":false`, release.Version, c.peer[1]))
}

// rejectsBadPlans checks that a wrong entry keeps the valid one before it from being executed.
func (c *processCluster) rejectsBadPlans() {
	for entry, want := range map[string]string{`"replicas":[1,2,9]`: "orders-1: broker 9 does not exist", `"replicas":[3,3,1]`: "broker 3 is listed twice"} {
		plan := `{"partitions":[{"topic":"orders","partition":0,"replicas":[4]},{"topic":"orders","partition":1,` + entry + `}]}`
		for _, line := range []string{"move start --file - --dry-run", "move start --file -"} {
			millrace(plan, c.args(line)...).wantError(c.t, cli.ExitRefused, want)
		}
	}
	c.want("balance explain orders:0", cli.ExitOK, "has no recorded reassignments")
}

// TestOlderCopySaysWhy starts a broker on a copy of its directory that was made one start earlier: twice, and once more
// after overriding the refusal.
func TestOlderCopySaysWhy(t *testing.T) {
	t.Parallel()
	c := startProcessCluster(t)
	c.stop(3, syscall.SIGTERM)
	old := filepath.Join(c.dir, "old")
	if out, err := exec.Command("cp", "-a", c.data(3), old).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c.start(3)
	c.must("topic create later")
	c.must("cluster health --wait --timeout 2m")
	c.awaitReady(3)
	c.stop(3, syscall.SIGTERM)
	if err := errors.Join(os.RemoveAll(c.data(3)), os.Rename(old, c.data(3))); err != nil {
		t.Fatal(err)
	}
	c.start(3)
	c.brokers[2].Wait()
	if !strings.Contains(c.brokers[2].err.String(), "is an old copy") {
		t.Errorf("got %s, want a refusal of an old copy", c.brokers[2].err.String())
	}
	c.start(3)
	c.brokers[2].Wait()
	if got, want := c.brokers[2].err.String(), "millrace broker replace 3"; !strings.Contains(got, want) {
		t.Errorf("second start: got %s, want a refusal with %q", got, want)
	}
	if err := os.Remove(filepath.Join(c.data(3), "refused-copy")); err != nil {
		t.Fatal(err)
	}
	c.start(3)
	eventually(t, "/readyz names the cause", func() bool { return strings.Contains(readyz(t, c.http[2]), "it is an old copy") })
}
