package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"millrace/cmd/millrace/internal/cli"
)

// mountVolume mounts a file system at dir until the test ends: a new one, or the one at from.
func mountVolume(t *testing.T, from, dir string) {
	t.Helper()
	noError(t, os.MkdirAll(dir, 0o755))
	var err error
	if from == "" {
		err = unix.Mount("tmpfs", dir, "tmpfs", 0, "size=128m")
	} else {
		err = unix.Mount(from, dir, "", unix.MS_BIND, "")
	}
	if err != nil {
		t.Skipf("needs root, to mount a file system: %v", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) }) // the test may have unmounted it
}

// wantExit waits until a broker has exited with an error that has all the words.
func wantExit(t *testing.T, p *process, words ...string) {
	t.Helper()
	eventually(t, "the broker says "+words[0], func() bool { return strings.Contains(p.err.String(), words[0]) })
	if err := p.Wait(); err == nil {
		t.Error("got exit code 0, want a failure")
	}
	for _, word := range words {
		if !strings.Contains(p.err.String(), word) {
			t.Errorf("got %s, want %q in it", p.err.String(), word)
		}
	}
}

// TestVolumeChangesUnderABroker mounts a volume late, or detaches one. The broker must stop, refuse to start on the wrong
// directory, and have its records once the operator has followed its advice.
func TestVolumeChangesUnderABroker(t *testing.T) {
	t.Parallel()
	const noted = "took the place of a running broker's directory"
	for _, c := range []struct {
		mountPoint, walDir string
		detached           bool
		refusal            string
	}{
		{mountPoint: "wal", walDir: "wal", refusal: "if an empty volume is mounted there, it hides the WAL"},
		{mountPoint: "wal", walDir: "wal", detached: true, refusal: "mount its volume"},
		{mountPoint: "disk", refusal: noted},
		{mountPoint: "disk", detached: true, refusal: noted},
		{mountPoint: "disk/data/wal", refusal: noted},
		{mountPoint: "disk/data/partitions", refusal: noted},
	} {
		t.Run(fmt.Sprintf("%s,detached=%v", c.mountPoint, c.detached), func(t *testing.T) {
			base := t.TempDir()
			volume, mountPoint := filepath.Join(base, "volume"), filepath.Join(base, c.mountPoint)
			mountVolume(t, "", volume)
			flags := []string{"--data", filepath.Join(base, "disk", "data")}
			if c.walDir != "" {
				flags = append(flags, "--wal-dir", filepath.Join(base, c.walDir))
			}
			change := func() { mountVolume(t, volume, mountPoint) }
			undo := func() { noError(t, unix.Unmount(mountPoint, unix.MNT_DETACH)) }
			if c.detached {
				change, undo = undo, change
				undo()
			}
			b := startBroker(t, flags...)
			millrace("", "topic", "create", "t", "--brokers", b.Listen).want(t, cli.ExitOK, "created topic t with 1 partition\n")
			if r := millrace("", "produce", "t", "one", "two", "--brokers", b.Listen); r.code != cli.ExitOK {
				t.Fatalf("got %+v, want the records acknowledged", r)
			}

			change()
			wantExit(t, b.process, "is no longer the one that it opened", mountPoint, "mounted over it or detached")
			wantExit(t, startProcess(t, nil, append([]string{"start", "--listen=127.0.0.1:0", "--http=127.0.0.1:0"}, flags...)...), c.refusal)

			undo()
			b = startBroker(t, flags...)
			millrace("", "consume", "t", "--from-beginning", "--until-end", "--brokers", b.Listen).want(t, cli.ExitOK, "one\ntwo\n")
		})
	}
}
