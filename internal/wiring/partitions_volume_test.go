package wiring

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMissingPartitionsVolume(t *testing.T) {
	dir, away := t.TempDir(), filepath.Join(t.TempDir(), "volume")
	partitions, record := filepath.Join(dir, partitionsDir), filepath.Join(dir, partitionsVolume)
	mounted := true
	start := func() error {
		if err := checkPartitionsVolume(dir); err != nil {
			return err
		}
		return recordPartitionsVolume(dir, func(path string) (mount, error) {
			if mounted && path == partitions {
				return mount{id: "2"}, nil
			}
			return mount{id: "1"}, nil
		})
	}
	if err := errors.Join(os.Mkdir(partitions, 0o755), start()); err != nil || exists(record) {
		t.Fatalf("a new directory: got %v, and a record: %t; want neither", err, exists(record))
	}
	if err := errors.Join(createDurably(filepath.Join(dir, "meta")), start(), start()); err != nil {
		t.Fatalf("with the volume: got %v, want success", err)
	}

	mounted = false
	if err := errors.Join(os.Rename(partitions, away), os.Mkdir(partitions, 0o755)); err != nil {
		t.Fatal(err)
	}
	if err := start(); err == nil || !strings.Contains(err.Error(), "is not mounted") {
		t.Errorf("on the bare mount point: got %v, want a refusal", err)
	}
	if err := errors.Join(os.Remove(partitions), os.Rename(away, partitions), start()); err != nil || exists(record) {
		t.Errorf("after moving all files off the volume: got %v, and a record: %t; want neither", err, exists(record))
	}
}
