package store

import (
	"errors"
	"fmt"

	"millrace/node/host"
)

// createMarker durably creates an empty file in the data directory, unless it exists.
func createMarker(d host.Disk, name string) error {
	f, err := d.Create(name, 0, host.Mode{})
	if err == nil {
		err = f.Close()
	}
	if err == nil || errors.Is(err, host.ErrExist) {
		err = d.SyncDir("")
	}
	return err
}

// removeMarker durably removes a file from the data directory, if it exists.
func removeMarker(d host.Disk, name string) error {
	err := d.Remove(name)
	if err == nil {
		err = d.SyncDir("")
	}
	if err != nil && !errors.Is(err, host.ErrNotExist) {
		return fmt.Errorf("remove %q from the data directory: %w", name, err)
	}
	return nil
}
