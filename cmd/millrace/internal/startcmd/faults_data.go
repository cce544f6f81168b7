package startcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/storage/volume"
)

// faultMarker is the file that marks the data directory of a test cluster, whose brokers never sync and may lose writes on
// purpose. It holds the flags that the directory needs.
const faultMarker = "millrace-faults"

// claimForFaults marks a new or empty directory, and refuses any other that is not marked for that many brokers.
func claimForFaults(dir string, nodes int) error {
	refuse := func(format string, args ...any) error {
		return cli.UsageError{Err: fmt.Errorf("data directory %s: %s", dir, fmt.Sprintf(format, args...)), Command: "millrace start"}
	}
	marker, want := filepath.Join(dir, faultMarker), fmt.Sprintf("--faults --nodes %d", nodes)
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return refuse("%v", err)
	}
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return volume.IsSystemEntry(e.Name()) })
	if len(entries) == 0 {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
		return os.WriteFile(marker, []byte(want+"\n"), 0o600)
	}
	text, err := os.ReadFile(marker)
	switch made := strings.TrimSpace(string(text)); {
	case errors.Is(err, fs.ErrNotExist):
		return refuse("it was not created with --faults, which can destroy data; use an empty directory, or none")
	case err != nil:
		return refuse("%v", err)
	case made != want:
		return refuse("it was created with %.40s, not with --nodes %d", made, nodes)
	}
	return nil
}

// refuseFaultData keeps a normal broker out of a test cluster's directory, and out of those of its brokers.
func refuseFaultData(dir string) error {
	dir = cli.AbsPath(dir)
	if cli.Exists(filepath.Join(dir, faultMarker)) || cli.Exists(filepath.Join(dir, "..", faultMarker)) {
		return fmt.Errorf("data directory %s belongs to a test cluster: start it with --faults, or choose another with --data", dir)
	}
	return nil
}
