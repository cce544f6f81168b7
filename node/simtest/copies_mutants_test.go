//go:build mutants

package simtest_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestCopyMutants(t *testing.T) {
	for name, script := range map[string]string{
		"remote-deletes-after-start":  "a bucket keeps older objects",
		"remote-fresh-copy-writes":    "a fresh copy does not take the bucket",
		"shard-history-id-from-epoch": "a table notices a repeated epoch",
	} {
		mutanttest.Search(t, name, 1, func(uint64) error { return runCopyCase(script) })
	}
}
