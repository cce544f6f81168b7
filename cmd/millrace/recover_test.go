package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/net/ports"
)

// TestRecoverPartitions kills two brokers of five, with most replicas of some partitions, and lets those go on.
func TestRecoverPartitions(t *testing.T) {
	t.Parallel()
	at, dir := ports.For(t, 10), t.TempDir()
	var peers []string
	for i := range 5 {
		peers = append(peers, fmt.Sprintf("%d@%s", i+1, at[i]))
	}
	var nodes []*process
	for i := range 5 {
		nodes = append(nodes, startProcess(t, nil, "start", "--node-id", fmt.Sprint(i+1), "--peers", strings.Join(peers, ","), "--listen", at[5+i], "--http=",
			"--data", filepath.Join(dir, fmt.Sprint(i))))
	}
	one := "--brokers=" + at[5]
	eventually(t, "the cluster is there", func() bool { return strings.Contains(millrace("", "cluster", "describe", one).out, "5 brokers,") })
	eventually(t, "a topic can be made", func() bool {
		return millrace("", "topic", "create", "t", "--partitions", "10", "--replication-factor", "3", "--if-not-exists", one).code == cli.ExitOK
	})
	millrace("", "topic", "create", "loose", "--partitions", "10", "--replication-factor", "3", "--config", "unclean.leader.election.enable=true", one).want(t, 0,
		"created topic loose with 10 partitions\n")
	millrace("", "topic", "elect-leaders", "--unclean", one).want(t, 0, "every partition has a leader\n")
	alter := func(flag, config string) {
		if r := millrace("", "config", "alter", "topic", "t", flag, config, one); r.code != 0 {
			t.Fatalf("%s %s: got %+v, want success", flag, config, r)
		}
	}
	alter("--set", "min.insync.replicas=3") // so that the lost disks have records
	for p := range 10 {
		eventually(t, "all replicas have records", func() bool {
			return millrace("1\n2\n3\n", "produce", "t", "--partition", fmt.Sprint(p), one).code == cli.ExitOK
		})
	}
	alter("--delete", "min.insync.replicas")
	millrace("", "recover", "partitions", one).wantError(t, cli.ExitUsage, "permanently lost brokers with --lost")
	millrace("", "recover", "partitions", "--dry-run", one).want(t, 0, "every partition has enough replicas\n")
	millrace("", "recover", "partitions", "--lost", "9", one).wantError(t, cli.ExitRefused, "there is no broker 9")
	nodes[1].Process.Kill()
	nodes[2].Process.Kill()
	r := millrace("", "recover", "partitions", "--lost", "2,3", "--dry-run", one)
	if r.code != 0 || !strings.Contains(r.out, "brokers 2 and 3 lost\n") || !strings.Contains(r.out, "has the newest surviving records; possibly lost:") ||
		!strings.Contains(r.out, "nothing was changed") {
		t.Fatalf("%+v", r)
	}
	r = millrace("", "topic", "elect-leaders", "loose", "--unclean", one)
	if r.code != 0 || !strings.Contains(r.out, "of topic loose is led by a surviving replica\n") {
		t.Fatalf("%+v", r)
	}
	millrace("", "topic", "elect-leaders", "--unclean", one).wantError(t, cli.ExitRefused, "topic t", "does not have unclean.leader.election.enable")
	// Broker 3 is only down as far as this command knows, so the partitions that have both brokers must stay offline.
	r = millrace("", "recover", "partitions", "--lost", "2", one)
	if r.code != cli.ExitTimeout || !strings.Contains(r.out, "waiting for broker 3, down but not declared lost") {
		t.Fatalf("with one of two brokers named: got %+v, want partitions that wait for the other", r)
	}
	// Their last replica serves reads, and reports no truncation. That does not prove that it has all records.
	r = millrace("", "recover", "show", filepath.Join(dir, "1"), one)
	if r.code != cli.ExitInconclusive || !strings.Contains(r.out, "without a leader, and not compared: t-") {
		t.Errorf("with partitions that are offline: got %+v, want them listed as not compared", r)
	}
	r = millrace("", "recover", "partitions", "--lost", "3", "--dry-run", one)
	if !strings.Contains(r.out, "brokers 2 and 3 lost\n") || strings.Contains(r.out, "waiting for") {
		t.Fatalf("with one broker declared lost earlier: got %+v, want partitions that are offline and can resume", r)
	}
	r = millrace("", "recover", "partitions", "--lost", "2,3", one)
	if r.code != 0 || !strings.Contains(r.out, "declared the disks of brokers 2 and 3 lost\n") {
		t.Fatalf("%+v", r)
	}
	for p := range 10 {
		if r := millrace("4\n", "produce", "t", "--partition", fmt.Sprint(p), one); r.code != 0 {
			t.Fatalf("partition %d: %+v", p, r)
		}
	}
	if r := millrace("", "recover", "show", filepath.Join(dir, "1"), one); r.code != 0 || !strings.Contains(r.out, "the directory of broker 2 has") || strings.Contains(r.out, "not compared") {
		t.Errorf("%+v", r)
	}
	// `move explain` has only the newest reason, which becomes the balancer's once it restores the replicas.
	eventually(t, "the reason is told", func() bool {
		history, newest := "", ""
		for p := range 10 {
			history += millrace("", "balance", "explain", fmt.Sprint("t:", p), one).out
			newest += millrace("", "move", "explain", "t", fmt.Sprint(p), one).out
		}
		return strings.Contains(history, "lost may be") && strings.Contains(history, "the loss was accepted") &&
			strings.Contains(newest, "reassigned from")
	})
}

// starterOfThree returns a function that starts broker i+1 of three. at has their peer addresses, then their client addresses.
func starterOfThree(t *testing.T, at []string, dir string) func(i int) *process {
	return func(i int) *process {
		return startProcess(t, nil, "start", "--node-id", fmt.Sprint(i+1), "--peers", fmt.Sprintf("1@%s,2@%s,3@%s", at[0], at[1], at[2]), "--listen", at[3+i],
			"--http=", "--data", filepath.Join(dir, fmt.Sprint(i)), "--override", "broker.session.timeout.ms=2000")
	}
}

// TestRecoverControllers loses two of three brokers with their disks, and has the third one go on alone.
func TestRecoverControllers(t *testing.T) {
	t.Parallel()
	at, dir := ports.For(t, 6), t.TempDir()
	start := starterOfThree(t, at, dir)
	nodes := []*process{start(0), start(1), start(2)}
	one := "--brokers=" + at[3]
	eventually(t, "the cluster is there", func() bool { return strings.Contains(millrace("", "cluster", "describe", one).out, "3 brokers,") })
	millrace("", "topic", "create", "t", "--partitions", "3", one).want(t, 0, "created topic t with 3 partitions\n")
	millrace("", "topic", "create", "pairs", "--partitions", "3", "--replication-factor", "2", one).want(t, 0, "created topic pairs with 3 partitions\n")
	if r := millrace("1\n2\n3\n", "produce", "t", one); r.code != 0 {
		t.Fatalf("%+v", r)
	}
	data := "--data=" + filepath.Join(dir, "0")
	millrace("", "recover", "controllers", data).wantError(t, cli.ExitRefused, "in use by another process")
	millrace("", "recover", "controllers", "--data", filepath.Join(dir, "none")).wantError(t, cli.ExitRefused, "no broker data")
	for _, n := range nodes {
		n.Process.Kill()
		n.Wait()
	}
	if r := millrace("", "recover", "controllers", "--dry-run", data); r.code != 0 || !strings.Contains(r.out, "other voters: brokers 2 and 3") || !strings.Contains(r.out, "nothing was changed") {
		t.Fatalf("%+v", r)
	}
	if r := millrace("", "recover", "controllers", data); r.code != 0 || !strings.Contains(r.out, "broker 1 is now the only voter") {
		t.Fatalf("%+v", r)
	}
	start(0)
	eventually(t, "the broker is there", func() bool { return millrace("", "cluster", "describe", one).code == 0 })
	// A partition with two replicas may have continued on the lost one.
	const doubt = "possibly lost: records that were written without broker 1"
	if r := millrace("", "recover", "partitions", "--lost", "2,3", "--dry-run", one); !strings.Contains(r.out, doubt) {
		t.Errorf("dry run: got %+v, want %q", r, doubt)
	}
	if r := millrace("", "recover", "partitions", "--lost", "2,3", one); r.code != 0 || !strings.Contains(r.out, "declared the disks of brokers 2 and 3 lost\n") {
		t.Fatalf("%+v", r)
	}
	if r := millrace("", "consume", "t", "--from-beginning", "--count", "3", one); r.code != 0 || len(strings.Fields(r.out)) != 3 {
		t.Fatalf("%+v", r)
	}
}

// TestRecoverReportsLostReassignment loses the only broker that a partition has moved to, and the metadata of that move.
// Its previous brokers still have a quorum.
func TestRecoverReportsLostReassignment(t *testing.T) {
	t.Parallel()
	at, dir := ports.For(t, 6), t.TempDir()
	start := starterOfThree(t, at, dir)
	kill := func(p *process) {
		p.Process.Kill()
		p.Wait()
	}
	succeed := func(args ...string) {
		t.Helper()
		eventually(t, strings.Join(args, " "), func() bool { return millrace("", args...).code == cli.ExitOK })
	}
	nodes := []*process{start(0), start(1), start(2)}
	one, two := "--brokers="+at[3], "--brokers="+at[4]
	// With this many partitions, the shard that t-0 leaves keeps others.
	succeed("topic", "create", "t", "--partitions", "96", "--replication-factor", "3", "--if-not-exists", one)
	succeed("produce", "t", "--partition", "0", "old", one)
	succeed("cluster", "health", "--wait", one)
	kill(nodes[0])
	succeed("move", "start", "t:0", "--to", "3", "--exactly", "--wait", two)
	kill(nodes[1])
	kill(nodes[2])
	succeed("recover", "controllers", "--data", filepath.Join(dir, "0"))
	start(0)
	start(1)

	const want = "t-0: broker 3 lost\n  no surviving broker has records"
	var r result
	eventually(t, "the dry run reports t-0", func() bool {
		r = millrace("", "recover", "partitions", "--lost", "3", "--dry-run", one)
		return strings.Contains(r.out, want)
	})
	if strings.Contains(r.out, "enough replicas") {
		t.Errorf("dry run: got %q, want no claim about every partition", r.out)
	}
	eventually(t, "move explain names the cause", func() bool {
		return strings.Contains(millrace("", "move", "explain", "t", "0", one).out, "may lack a reassignment")
	})
	eventually(t, "the recovery ends without waiting for t-0", func() bool {
		r = millrace("", "recover", "partitions", "--lost", "3", one)
		return r.code == cli.ExitOK && strings.Contains(r.out, want)
	})
	eventually(t, "move explain and health call t-0 lost", func() bool {
		r = millrace("", "move", "explain", "t", "0", one)
		health := millrace("", "cluster", "health", "--json", one)
		return strings.Contains(r.out, "no replica remains") && strings.Contains(health.out, "no replica remains")
	})
	if strings.Contains(r.out, "is the leader") || strings.Contains(r.out, "start") {
		t.Errorf("move explain: got %q, want neither a leader nor brokers to start", r.out)
	}
	r = millrace("", "cluster", "health", "--json", one)
	if !strings.Contains(r.out, "start it with an empty data directory") || strings.Contains(r.out, "broker replace") {
		t.Errorf("health: got %q, want an empty start of broker 3, whose disk is already declared lost", r.out)
	}
	eventually(t, "the restore of t-0 names another topic as the remedy", func() bool {
		r = millrace("", "recover", "copies", "restore", "--topic", "t", one)
		return r.code == cli.ExitRefused && strings.Contains(r.err, "t-0 is lost") && strings.Contains(r.err, "--whole")
	})
}

// TestRecoveryWaitsForEveryAbsentBroker has a partition on brokers 1 and 2. The recovered metadata cannot show that it
// was not reassigned to broker 3.
func TestRecoveryWaitsForEveryAbsentBroker(t *testing.T) {
	t.Parallel()
	at, dir := ports.For(t, 6), t.TempDir()
	start := starterOfThree(t, at, dir)
	nodes, one := []*process{start(0), start(1), start(2)}, "--brokers="+at[3]
	for _, line := range []string{
		"topic create t --partitions 1 --replication-factor 2 --if-not-exists",
		"balance pause",
		"move start t:0 --to 1,2 --exactly --wait",
		"topic create solo --partitions 1 --replication-factor 1 --if-not-exists",
		"move start solo:0 --to 3 --exactly --wait",
		"produce solo only",
		"cluster health --wait",
	} {
		eventually(t, line, func() bool { return millrace("", append(strings.Fields(line), one)...).code == cli.ExitOK })
	}
	for _, p := range nodes {
		p.Process.Kill()
		p.Wait()
	}
	if r := millrace("", "recover", "controllers", "--data", filepath.Join(dir, "0")); r.code != cli.ExitOK {
		t.Fatalf("recover controllers: got %+v, want success", r)
	}
	start(0)
	var r result
	eventually(t, "the partition is reported", func() bool {
		r = millrace("", "recover", "partitions", "--lost", "2", one)
		return strings.Contains(r.out, "t-0")
	})
	if r.code != cli.ExitTimeout || !strings.Contains(r.out, "t-0: waiting for broker 3") {
		t.Errorf("got %+v, want t-0 to wait for broker 3", r)
	}
	millrace("", "recover", "show", filepath.Join(dir, "2"), one).wantError(t, cli.ExitInconclusive, "keep the directory")
}
