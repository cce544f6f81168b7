//go:build unix

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
)

const (
	identityPage = "docs/identity.md"
	shortSession = "--override broker.session.timeout.ms=3000"
)

// growFromOne starts broker1 alone, with firstFlags, and lets two brokers join. The second starts before the first.
func (p *procedure) growFromOne(firstFlags string) {
	p.t.Helper()
	for id := 1; id <= 3; id++ {
		p.brokers = append(p.brokers, p.address(fmt.Sprintf("broker%d:9092", id)))
		p.address(fmt.Sprintf("broker%d:9192", id))
	}
	for _, id := range []int{2, 1, 3} {
		flags := fmt.Sprintf("--join broker1:9092 --node-id %[1]d --peer-listen broker%[1]d:9192", id)
		if id == 1 {
			flags = firstFlags
		}
		p.sh(fmt.Sprintf(`echo 'MILLRACE_FLAGS=--listen broker%[1]d:9092 %s %s' |
			ssh broker%[1]d 'cat >>/etc/millrace/environment && systemctl start millrace'`, id, flags, shortSession))
	}
	for _, host := range []string{"broker1", "broker2", "broker3"} {
		p.awaitJournal(host, " listening on ")
	}
	p.sh("export MILLRACE_BROKERS=" + strings.Join(p.brokers, ",") + "\nmillrace topic create orders --partitions 3 --replication-factor 3")
	p.sh("millrace cluster health --wait --timeout 2m")
	eventually(p.t, "three brokers are voters", func() bool {
		_, err := p.try("millrace broker can-stop 1")
		return err == nil
	})
}

// awaitJournal waits until the broker of a machine has printed a text.
func (p *procedure) awaitJournal(host, text string) {
	p.t.Helper()
	eventually(p.t, host+" logs "+text, func() bool {
		journal, _ := os.ReadFile(p.path(host, "journal"))
		return strings.Contains(string(journal), text)
	})
}

// TestProcedureAddingABroker runs the two start commands of docs/scaling.md, each on its machine.
func TestProcedureAddingABroker(t *testing.T) {
	t.Parallel()
	p := newProcedure(t)
	p.brokers = []string{p.address("10.0.0.1:9092"), p.address("10.0.0.2:9092")}
	p.address("10.0.0.1:9192")
	p.address("10.0.0.2:9192")
	commands := strings.Split(p.blocks("docs/scaling.md", "Adding a broker", 2)[0], "\n")
	start := func(host, command string) {
		p.sh(fmt.Sprintf("ssh %s 'echo a-shared-secret >secret; %s >journal 2>&1 &'", host, command))
		p.awaitJournal(host, " listening on ")
	}
	start("broker1", commands[0])
	p.sh("export MILLRACE_BROKERS=10.0.0.1:9092\nmillrace topic create orders --partitions 4")
	w := p.produce("orders")
	start("broker2", commands[1])
	p.sh("millrace balance now --wait")
	w.verify()
}

// TestProcedureEmptyDisk starts the first broker of a grown cluster without its volume: pinned by the unit, unpinned
// while the others do not respond, pinned by hand, and for good.
func TestProcedureEmptyDisk(t *testing.T) {
	t.Parallel()
	p := newProcedure(t)
	p.growFromOne("") // without a configured peer port
	p.address("broker1:19092")
	p.standIn("mount", `mv volume/* "$1"`)
	const unmount = "ssh broker1 'systemctl stop millrace && rm -rf volume && mv /var/lib/millrace volume'"
	w := p.produce("orders")
	p.sh(unmount)
	w.verify()

	p.sh("ssh broker1 systemctl start millrace")
	p.awaitJournal("broker1", "for a new cluster, delete")
	signalOthers := func(signal string) {
		p.sh("for host in broker2 broker3; do ssh $host 'kill -" + signal + " $(cat pid)'; done")
	}
	signalOthers("STOP")
	p.sh("ssh broker1 'systemctl stop millrace && rm /var/lib/millrace-pin/cluster-id && systemctl start millrace'")
	p.sh("millrace topic create orders --brokers broker1:9092 && millrace produce orders stray --brokers broker1:9092")
	signalOthers("CONT")
	p.awaitJournal("broker1", "has created a second cluster")
	w = p.produce("orders", kgo.SeedBrokers(p.brokers[1:]...))
	p.follow(identityPage, "Removing a second cluster")
	if saved := p.sh("cat stray-orders.jsonl"); !strings.Contains(saved, `"stray"`) {
		t.Errorf("got the saved records %q, want the stray one", saved)
	}

	p.follow(identityPage, "Pinning the cluster ID")
	p.sh(unmount + " && ssh broker1 'rm journal && systemctl start millrace'")
	p.awaitJournal("broker1", "a pinned broker never creates a cluster")
	p.awaitJournal("broker1", "exit code 1")
	w.advance(3)
	p.follow(identityPage, "Replacing the first broker's disk")
	w.verify()
}

// TestProcedureForeignPartitions adds the partitions of another cluster to a broker's, then those of another member,
// and then replaces them all.
func TestProcedureForeignPartitions(t *testing.T) {
	t.Parallel()
	p := newProcedure(t)
	p.cluster(3, "")
	p.address("other:9092")
	p.sh(`echo 'MILLRACE_FLAGS=--listen other:9092' | ssh other 'cat >/etc/millrace/environment && systemctl start millrace'
		millrace produce theirs their-only-copy --brokers other:9092
		ssh other systemctl stop millrace && ssh broker1 systemctl stop millrace`)
	partitionsOf := func(host string) string { return p.path(host, "var/lib/millrace/partitions") }
	copyToFirst := func(path string) {
		if out, err := exec.Command("cp", "-a", path, partitionsOf("broker1")).CombinedOutput(); err != nil {
			t.Fatalf("copy %s: %v: %s", path, err, out)
		}
		p.sh("ssh broker1 systemctl start millrace")
	}
	copyToFirst(partitionsOf("other") + "/.")
	warns := func() bool {
		out, _ := p.try("millrace cluster health --json")
		return strings.Contains(out, "unknown-partitions")
	}
	eventually(t, "health warns of the unknown partitions", warns)
	p.sh(`ssh broker1 'segment=$(grep -rl their-only-copy /var/lib/millrace/partitions) && mv "$(dirname "$segment")" saved'`)
	eventually(t, "the warning ends", func() bool { return !warns() })
	p.sh("millrace cluster health --wait --timeout 5m")

	p.sh("ssh broker1 systemctl stop millrace && ssh broker2 systemctl stop millrace")
	copyToFirst(partitionsOf("broker2") + "/.")
	p.awaitJournal("broker1", "has the partitions of another broker")

	p.sh("ssh broker1 'systemctl stop millrace && rm -r journal /var/lib/millrace/partitions'")
	copyToFirst(partitionsOf("other"))
	p.awaitJournal("broker1", "has the partitions of another broker")
}

func TestProcedurePeerAddress(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*procedure){
		"joined": func(p *procedure) { p.growFromOne("--peer-listen broker1:9192") },
		"listed": func(p *procedure) {
			p.cluster(3, "")
			p.sh("millrace topic create orders --partitions 3")
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProcedure(t)
			start(p)
			moved := p.address("broker3:9292")
			w := p.produce("orders")
			p.follow(identityPage, "Changing a peer address")
			if flags := p.sh("ssh broker3 cat /etc/millrace/environment"); !strings.Contains(flags, moved) {
				t.Errorf("got %q, want the address %s", flags, moved)
			}
			p.sh("ssh broker1 systemctl stop millrace") // now every acknowledgement needs broker 3
			w.verify()
		})
	}
}

// TestProcedureElections changes a leader as a Kafka runbook does, and then elects one after two of three replicas are lost.
func TestProcedureElections(t *testing.T) {
	t.Parallel()
	const page = "docs/reassignment.md"
	p := newProcedure(t)
	p.cluster(5, shortSession)
	p.sh("millrace balance pause && millrace topic create orders --partitions 1 && millrace topic create other --partitions 1")
	p.sh("millrace move start orders:0 --to 1,2,3 --exactly --wait && millrace move start other:0 --to 3,1,2 --exactly --wait")
	w := p.produce("orders")
	p.follow(page, "Changing a partition's leader")
	client := w.client()
	defer client.Close()
	admin := kadm.NewClient(client)
	awaitLeader := func(topic string, want int32) {
		t.Helper()
		eventually(t, fmt.Sprintf("%s has the leader %d", topic, want), func() bool {
			topics, err := admin.ListTopics(t.Context(), topic)
			got, ok := topics[topic].Partitions[0]
			if len(got.ISR) == 0 { // a replica that only serves reads
				got.Leader = -1
			}
			return err == nil && ok && got.Leader == want
		})
	}
	awaitLeader("orders", 3)

	p.sh("ssh broker2 systemctl stop millrace")
	w.advance(3) // broker 1 is now part of every majority, so the election loses nothing
	p.sh("ssh broker3 systemctl kill millrace")
	awaitLeader("orders", -1)
	p.sh("export MILLRACE_BROKERS=broker1:9092")
	eventually(t, "the dead brokers are fenced", func() bool {
		brokers, err := admin.ListBrokers(t.Context())
		return err == nil && len(brokers) == 3
	})
	p.follow(page, "Unclean leader election")
	w.verify()
	awaitLeader("other", -1)
	// This is the request of kafka-leader-election.sh --election-type unclean --all-topic-partitions.
	results, err := admin.ElectLeaders(t.Context(), kadm.ElectLiveReplica, nil)
	if got, ok := results["other"][0]; err != nil || !ok || got.Err != nil {
		t.Fatalf("got %+v, %v; want an election for other-0", results, err)
	}
	awaitLeader("other", 1)
}

func TestClusterIDFlag(t *testing.T) {
	const id = "-0123456789abcdefghi_A"
	data := filepath.Join(t.TempDir(), "data")
	start := func(id string) result {
		return millrace("", "start", "--listen=127.0.0.1:0", "--http=", "--data", data, "--cluster-id", id)
	}
	start("").wantError(t, cli.ExitUsage, "--cluster-id is empty")
	start("production").wantError(t, cli.ExitUsage, "--cluster-id", "22 characters")
	start(id).wantError(t, cli.ExitFailed, "pinned to cluster "+id, "is mounted")
}
