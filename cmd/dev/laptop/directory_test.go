//go:build linux

package laptop

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"millrace/net/ports"
)

func TestRestartsAndOtherSystems(t *testing.T) {
	tested, native := systems(t)
	want := ""
	for i, run := range []struct {
		system system
		stop   func(*broker)
	}{
		{tested, (*broker).interrupt}, {tested, (*broker).kill}, {tested, (*broker).kill},
		{native, (*broker).kill}, {tested, (*broker).interrupt}, {native, (*broker).interrupt}, {tested, (*broker).interrupt},
	} {
		b := run.system.start("--data data")
		if i == 0 {
			native.must("", "topic create kept -p 1"+b.at)
		}
		more := numbered(fmt.Sprint("start ", i), 1000)
		native.must(more, "produce kept"+b.at)
		want += more
		native.wantRecords(b, "kept", want)
		run.stop(b)
		for _, dir := range tested.glob("data/partitions/*") {
			if info, err := os.Stat(dir); err == nil && info.IsDir() {
				tested.write(filepath.Join("data/partitions", filepath.Base(dir), ".DS_Store"), "Finder was here")
			}
		}
		tested.write("data/partitions/.DS_Store", "Finder was here")
	}
}

func TestSecondBrokerIsRefused(t *testing.T) {
	tested, _ := systems(t)
	b := tested.start("--data data")
	free := ports.For(t, 1)[0]
	tested.wantFailure("another broker is using data", "start --data data --http= --listen "+free)
	tested.wantFailure("choose another with --listen", "start --data other --http= --listen "+b.listen)
	tested.wantFailure("start one with `millrace start`", "topic list --brokers "+free)
}

func TestLockFileOfAnOlderRelease(t *testing.T) {
	tested, _ := systems(t)
	if err := os.Mkdir(filepath.Join(tested.dir, "data"), 0o700); err != nil {
		t.Fatal(err)
	}
	// Release 0.3.0 leaves these behind on Windows, where its first start fails.
	for _, name := range []string{"lock", "lock.held", "meta.new"} {
		tested.write("data/"+name, "")
	}
	for start, want := range []bool{true, false} {
		b := tested.start("--data data")
		if got := strings.Contains(b.log(), "lock.held"); got != want {
			t.Errorf("start %d: got a warning: %v, want %v", start+1, got, want)
		}
		b.interrupt()
	}
	tested.write("data/lock.held", "")
	tested.wantFailure("remove its file lock.held", "wal move --data data --to elsewhere")
}

func TestDeletedRecordsFreeTheirSpace(t *testing.T) {
	tested, native := systems(t)
	b := tested.start("--data data --override log.retention.check.interval.ms=500")
	records := strings.Repeat(strings.Repeat("x", 999)+"\n", 20_000)
	for topic, configs := range map[string]string{"expires": " -c retention.bytes=1048576", "deleted": ""} {
		native.must("", "topic create "+topic+" -p 1 -c segment.bytes=1048576"+configs+b.at)
		native.must(records, "produce "+topic+b.at)
		native.must("", "consume "+topic+" --from-beginning --count 100"+b.at)
	}
	native.must("", "topic delete deleted --yes"+b.at)
	await(t, func() error {
		var stored int64
		for _, name := range append(tested.glob("data/partitions/*/*.log"), tested.glob("data/.removed-*")...) {
			if info, err := os.Stat(name); err == nil {
				stored += info.Size()
			}
		}
		if stored > 10e6 {
			return fmt.Errorf("got %d bytes of segments, want at most 10 MB of the 40", stored)
		}
		return nil
	})
	b.interrupt()
}
