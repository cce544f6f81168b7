//go:build mutants

package simtest_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
	"millrace/sim/client"
)

func TestTornMutants(t *testing.T) {
	for name, script := range map[string]string{
		"torn-without-scan":  "the coordinator aborts what is committed",
		"torn-while-marking": "one moment with some markers written",
	} {
		mutanttest.Search(t, name, 1, func(uint64) error { return tornCases[script].runWith(client.LibrdkafkaTransacts) })
	}
	mutanttest.Search(t, "torn-by-length-only", 1, func(uint64) error { return runGrownPartition() })
}
