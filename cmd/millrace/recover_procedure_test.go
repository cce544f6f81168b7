//go:build unix

package main

import (
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

// fingerprint lists a directory with the times and checksums of its files.
func fingerprint(t *testing.T, dir string) string {
	t.Helper()
	var list strings.Builder
	err := filepath.Walk(dir, func(name string, info fs.FileInfo, err error) error {
		var text []byte
		if err == nil && !info.IsDir() && info.Size() < 8<<20 {
			text, err = os.ReadFile(name)
		}
		if err == nil {
			fmt.Fprintln(&list, name, info.Size(), info.ModTime(), crc32.ChecksumIEEE(text))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return list.String()
}

// offsetsByPartition reads the first offset from each line of a report about the topic orders.
func offsetsByPartition(report string) map[int32]int64 {
	offsets := map[int32]int64{}
	for _, m := range regexp.MustCompile(`orders-(\d+): offsets (?:from )?(\d+)`).FindAllStringSubmatch(report, -1) {
		partition, _ := strconv.Atoi(m[1])
		offsets[int32(partition)], _ = strconv.ParseInt(m[2], 10, 64)
	}
	return offsets
}

// TestProcedureTwoOfThreeLost loses two brokers that have acknowledged records without the third. Only offsets that the procedure
// names may be missing afterwards.
func TestProcedureTwoOfThreeLost(t *testing.T) {
	t.Parallel()
	const page = "docs/recovering.md"
	p := newProcedure(t)
	p.cluster(3, "--override broker.session.timeout.ms=2000")
	p.sh("millrace topic create orders --partitions 3")
	p.sh("millrace topic create held -c millrace.retention.paused=true")
	w := p.produce("orders")
	w.advance(30)
	p.sh("millrace cluster health --wait --timeout 2m; ssh broker1 systemctl kill millrace")
	w.advance(12)
	p.sh(`for id in 2 3; do ssh broker$id systemctl kill millrace; done
		ssh broker2 'mv /var/lib/millrace ../../old-disk'; ssh broker3 'rm -r /var/lib/millrace'
		ssh broker1 systemctl start millrace`)
	p.replace("/mnt/old-disk/millrace", "old-disk")

	steps := p.blocks(page, "Two of three brokers are lost", 8)
	p.run(steps[0])
	survivor := p.path("broker1", "var/lib/millrace")
	before := fingerprint(t, survivor)
	p.run(steps[1])
	if after := fingerprint(t, survivor); after != before {
		t.Errorf("the dry run left\n%swant\n%s", after, before)
	}
	p.run(steps[2])
	named := offsetsByPartition(p.run(steps[3]))
	w.advance(3)
	p.run(steps[4])
	reviewConfigs(p, steps[5])
	p.prints(steps[6], "no copies are set aside")
	before = fingerprint(t, filepath.Join(p.dir, "old-disk"))
	onlyThere := offsetsByPartition(p.run(steps[7]))
	if after := fingerprint(t, filepath.Join(p.dir, "old-disk")); after != before {
		t.Errorf("recover show left\n%swant\n%s", after, before)
	}
	if out := p.sh("millrace broker can-stop 1 --wait --timeout 2m"); !strings.Contains(out, "can stop") {
		t.Errorf("got %q, want every partition to be replicated again", out)
	}

	w.advance(3)
	lost := w.missing()
	t.Logf("%d records are lost; named were the offsets from %v on, and found on the old disk those from %v on", len(lost), named, onlyThere)
	if len(lost) == 0 || len(named) != 3 || len(onlyThere) != 3 {
		t.Fatalf("got %d lost records and the offsets %v and %v, want some records and three partitions", len(lost), named, onlyThere)
	}
	for _, r := range lost {
		if r.Offset < named[r.Partition] || r.Offset < onlyThere[r.Partition] {
			t.Errorf("offset %d of partition %d is lost, want only those from %d and %d on", r.Offset, r.Partition, named[r.Partition], onlyThere[r.Partition])
		}
	}
	for partition, offset := range named {
		if offset == 0 || offset > onlyThere[partition] {
			t.Errorf("partition %d is reported from offset %d on, want 1 to %d", partition, offset, onlyThere[partition])
		}
	}
}

// TestRecoveredMirrorKeepsRecords has a source delete records while its mirror's configs await their review.
func TestRecoveredMirrorKeepsRecords(t *testing.T) {
	t.Parallel()
	source, p := startBroker(t), newProcedure(t)
	source.must(t, "topic create orders --partitions 1", "produce orders first")
	p.cluster(3, "--override broker.session.timeout.ms=2000")
	mirror := &ownBroker{Listen: p.brokers[0]}
	mirror.must(t, "mirror create m --source "+source.Listen)
	mirror.await(t, readOrders, "^first\n")
	p.sh(`millrace cluster health --wait --timeout 2m
		for id in 2 3 1; do ssh broker$id systemctl kill millrace; done
		ssh broker1 millrace recover controllers --data /var/lib/millrace
		ssh broker1 systemctl start millrace
		millrace recover partitions --lost 2,3`)
	mirror.await(t, readOrders, "^first\n")
	source.must(t, "topic delete-records orders --before 1", "produce orders second")
	mirror.await(t, readOrders, "second\n")
	mirror.ask(readOrders).want(t, cli.ExitOK, "first\nsecond\n")
	mirror.must(t, "recover retention")
	source.must(t, "produce orders third")
	mirror.await(t, readOrders, "^second\nthird\n")
}

// reviewConfigs runs the step that resumes retention. A user has paused the topic held, which must stay so.
func reviewConfigs(p *procedure, step string) {
	const (
		byRecovery = "retention and compaction are paused for: held; orders"
		byUser     = "retention is paused for: held"
		stays      = "millrace.retention.paused stays set on held"
		health     = "millrace cluster health --wait --timeout 2m"
	)
	p.sh(`printf 'owner: test\ntopics:\n  orders: {partitions: 3, configs: {retention.ms: 999000000}}\n...\n' >topics.yaml
		millrace apply topics.yaml --adopt --prune`)
	p.prints(health, byRecovery, byUser)
	p.prints("millrace recover retention held", "ended the recovery's pause", stays)
	p.prints(step, "retention.ms=999000000", "compaction for orders", stays)
	p.prints(step, stays)
	if out := p.prints(health, byUser); strings.Contains(out, "compaction are paused") {
		p.t.Errorf("got %q, want only the user's pause", out)
	}
}

// prints runs a script that must succeed and print some texts.
func (p *procedure) prints(script string, texts ...string) string {
	p.t.Helper()
	out := p.sh(script)
	for _, want := range texts {
		if !strings.Contains(out, want) {
			p.t.Fatalf("%s: got\n%swant %q", script, out, want)
		}
	}
	return out
}

// TestProcedureRecoveryRefused recovers a stale broker by mistake, while the two others keep acknowledging records.
func TestProcedureRecoveryRefused(t *testing.T) {
	t.Parallel()
	p := newProcedure(t)
	p.cluster(3, "--override broker.session.timeout.ms=2000")
	p.sh("millrace cluster health --wait --timeout 2m; ssh broker1 systemctl stop millrace")
	p.sh("millrace topic create orders --partitions 3 --replication-factor 2")
	w := p.produce("orders")
	w.advance(30)
	p.sh(`ssh broker1 millrace recover controllers --data /var/lib/millrace
		ssh broker1 systemctl start millrace || true`)
	eventually(t, "broker 1 has marked its directory", func() bool {
		return cli.Exists(p.path("broker1", "var/lib/millrace/refused-recovery"))
	})
	eventually(t, "health names the procedure", func() bool {
		return strings.Contains(p.sh("millrace cluster health --brokers broker2:9092 2>&1 || true"), "a-recovery-was-refused")
	})
	w.advance(3)

	steps := p.blocks("docs/recovering.md", "A recovery was refused", 3)
	p.run(steps[0])
	kept := p.path("broker1", "var/lib/millrace-refused")
	before := fingerprint(t, kept)
	p.run(steps[1])
	p.run(steps[2])
	if after := fingerprint(t, kept); after != before {
		t.Errorf("the procedure left\n%swant\n%s", after, before)
	}
	w.advance(3)
	if lost := w.missing(); len(lost) > 0 {
		t.Errorf("got %d lost records, want none", len(lost))
	}
}

// TestRecoveryByRootKeepsOwner recovers the directory of a service user, restored without its lock file.
func TestRecoveryByRootKeepsOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can write to another user's files")
	}
	t.Parallel()
	const service = 12345
	p := newProcedure(t)
	p.cluster(3, "")
	p.sh("for id in 1 2 3; do ssh broker$id systemctl kill millrace; done; ssh broker1 rm /var/lib/millrace/lock")
	dir := p.path("broker1", "var/lib/millrace")
	each := func(do func(name string, owner *syscall.Stat_t) error) {
		err := filepath.Walk(dir, func(name string, info fs.FileInfo, err error) error {
			if err != nil {
				return err
			}
			return do(name, info.Sys().(*syscall.Stat_t))
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	each(func(name string, _ *syscall.Stat_t) error { return os.Chown(name, service, service) })
	if r := millrace("", "recover", "controllers", "--data", dir); r.code != cli.ExitOK {
		t.Fatalf("got %+v, want success", r)
	}
	each(func(name string, owner *syscall.Stat_t) error {
		if owner.Uid != service || owner.Gid != service {
			t.Errorf("%s belongs to %d:%d, want %d:%[4]d", name, owner.Uid, owner.Gid, service)
		}
		return nil
	})
}
