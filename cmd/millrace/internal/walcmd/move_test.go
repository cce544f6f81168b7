package walcmd

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"millrace"
	"millrace/node/config"
	"millrace/node/datadir"
	"millrace/node/host/machine"
	"millrace/node/offline"
	"millrace/wal"
)

func start(t *testing.T, data, walDir string) (*millrace.Broker, error) {
	o := millrace.Options{Dir: data}
	if walDir != "" {
		o.Properties = map[string]string{config.WALDir: walDir}
	}
	return millrace.Start(t.Context(), o)
}

// useTopic starts a broker, and wants the creation of a topic to return want.
func useTopic(t *testing.T, data, walDir string, want error) {
	t.Helper()
	b, err := start(t, data, walDir)
	if err != nil {
		t.Fatalf("start with wal.dir=%s: %v", walDir, err)
	}
	defer b.Close()
	if err := b.CreateTopic(millrace.Topic{Name: "events"}); !errors.Is(err, want) {
		t.Fatalf("create the topic with wal.dir=%s: got %v, want %v", walDir, err, want)
	}
}

func wantRefusal(t *testing.T, data, walDir string, want error, remedy string) {
	t.Helper()
	b, err := start(t, data, walDir)
	if err == nil {
		b.Close()
	}
	if !errors.Is(err, want) || !strings.Contains(err.Error(), remedy) {
		t.Errorf("start with wal.dir=%s: got %v, want %q with %q", walDir, err, want, remedy)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestMoveThereAndBack(t *testing.T) {
	data, outside := t.TempDir(), filepath.Join(t.TempDir(), "wal")
	useTopic(t, data, "", nil)
	wantRefusal(t, data, outside, datadir.ErrWALMissing, "millrace wal move")
	for _, copies := range []bool{true, false} {
		if done, err := move(data, "", outside); err != nil || (done.Files > 0) != copies {
			t.Fatalf("got %+v (%v), want files to be copied: %v", done, err, copies)
		}
	}
	if left, err := os.ReadDir(filepath.Join(data, "wal")); err != nil || len(left) > 0 {
		t.Errorf("got %v (%v) in the old directory, want nothing", left, err)
	}
	wantRefusal(t, data, "", datadir.ErrWALMissing, "last in "+outside)
	useTopic(t, data, outside, millrace.ErrTopicExists)

	h, wait, err := machine.New(machine.Options{Dir: data, WALDir: outside, ReadOnly: true})
	must(t, err)
	_, partitions, err := offline.ReadPartitions(h, wal.Options{})
	wait()
	if err != nil || len(partitions) != 1 {
		t.Errorf("offline: got %+v (%v), want one partition", partitions, err)
	}

	_, err = move(data, "", filepath.Join(data, "wal"))
	must(t, err)
	wantRefusal(t, data, outside, datadir.ErrWALMissing, "remove wal.dir")
	useTopic(t, data, "", millrace.ErrTopicExists)
}

func TestWALDirectoryIsNotShared(t *testing.T) {
	data, outside, other := t.TempDir(), t.TempDir(), t.TempDir()
	must(t, os.Mkdir(filepath.Join(outside, "lost+found"), 0o700))
	useTopic(t, other, "", nil)
	b, err := start(t, data, outside)
	must(t, err)
	if _, err := move(data, "", t.TempDir()); !errors.Is(err, millrace.ErrLocked) {
		t.Errorf("move beside a running broker: got %v, want %v", err, millrace.ErrLocked)
	}
	wantRefusal(t, t.TempDir(), outside, datadir.ErrWALForeign, data)
	must(t, b.Close())
	if _, err := move(other, "", outside); err == nil || !strings.Contains(err.Error(), "is not empty") {
		t.Errorf("move onto another broker's WAL: got %v, want a refusal", err)
	}

	clone := filepath.Join(t.TempDir(), "clone")
	must(t, os.CopyFS(clone, os.DirFS(data)))
	wantRefusal(t, clone, outside, datadir.ErrWALForeign, "is a copy of "+data)
	if _, err := move(clone, "", t.TempDir()); !errors.Is(err, datadir.ErrWALForeign) {
		t.Errorf("move for a copy: got %v, want %v", err, datadir.ErrWALForeign)
	}
	must(t, os.Rename(data, filepath.Join(t.TempDir(), "replaced")))
	useTopic(t, clone, outside, nil)
}

func TestMoveIntoAnotherDataDirectoryIsRefused(t *testing.T) {
	data, other, otherWAL := t.TempDir(), t.TempDir(), t.TempDir()
	useTopic(t, data, "", nil)
	useTopic(t, other, otherWAL, nil)
	for _, name := range []string{"wal", "a/b"} {
		if _, err := move(data, "", filepath.Join(other, name)); !errors.Is(err, datadir.ErrWALForeign) {
			t.Errorf("move to %s: got %v, want %v", name, err, datadir.ErrWALForeign)
		}
	}
	useTopic(t, other, otherWAL, millrace.ErrTopicExists)
	useTopic(t, data, "", millrace.ErrTopicExists)
}

func TestWALLinkedByHand(t *testing.T) {
	data, outside := t.TempDir(), filepath.Join(t.TempDir(), "wal")
	inside := filepath.Join(data, "wal")
	useTopic(t, data, "", nil)
	must(t, os.CopyFS(outside, os.DirFS(inside)))
	wantRefusal(t, data, outside, datadir.ErrWALMoving, "last used "+inside+": keep that")
	must(t, os.Rename(inside, inside+".old"))
	if err := os.Symlink(outside, inside); err != nil {
		t.Skipf("no symbolic links: %v", err)
	}
	useTopic(t, data, "", millrace.ErrTopicExists)
	must(t, os.Remove(inside))
	must(t, os.Rename(inside+".old", inside))
	wantRefusal(t, data, "", datadir.ErrWALOlder, "use the current WAL")
}
