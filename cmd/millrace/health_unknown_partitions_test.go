package main

import (
	"os"
	"path/filepath"
	"strings"
)

// moveUnknownPartition restarts a broker beside a partition of another cluster, and then moves that away.
func moveUnknownPartition(o *operator) {
	data := filepath.Join(o.t.TempDir(), "data")
	startBroker(o.t, "--data", data).destroy()
	foreign := filepath.Join(data, "partitions", strings.Repeat("12", 16)+"-0")
	noError(o.t, os.MkdirAll(foreign, 0o755))
	noError(o.t, os.WriteFile(filepath.Join(foreign, "00000000000000000000.log"), []byte("records"), 0o644))
	o.await(startBroker(o.t, "--data", data))
	noError(o.t, os.Rename(foreign, filepath.Join(o.t.TempDir(), "saved")))
}
