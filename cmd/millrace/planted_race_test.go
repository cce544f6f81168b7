//go:build plantedrace

package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// init plants a data race in each child process.
func init() {
	if os.Getenv(mainVariable) == "" {
		return
	}
	counter := 0
	for range 2 {
		go func() {
			for {
				counter++
				time.Sleep(time.Millisecond)
			}
		}()
	}
}

// TestPlantedRace is a control of the section race-cli, which requires it to fail with the race detector's report.
// Like a test that expects its broker to die, it looks at neither the exit status nor the output.
func TestPlantedRace(t *testing.T) {
	p := startProcess(t, nil, "start", "--data", filepath.Join(t.TempDir(), "data"), "--listen=127.0.0.1:0", "--http=")
	limit := time.AfterFunc(hang, func() { p.Process.Kill() })
	p.Wait()
	if !limit.Stop() {
		t.Log("the race did not end the broker")
	}
}
