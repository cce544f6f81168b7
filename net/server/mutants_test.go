//go:build mutants

package server

import (
	"testing"

	"millrace/node/host/mutant"
	"millrace/node/host/mutant/mutanttest"
)

// TestStrangerMutants plants the bugs of what may come before a login.
func TestStrangerMutants(t *testing.T) {
	for _, name := range []string{"login-not-awaited", "strangers-stay"} {
		t.Run(name, func(t *testing.T) {
			mutant.Enable(name)
			defer mutant.Enable("")
			err := evictUnauthenticated()
			if err == nil {
				t.Fatal("nobody noticed")
			}
			t.Logf("found: %v", err)
		})
	}
}

func TestResponseMutants(t *testing.T) {
	mutanttest.Search(t, "response-held-behind-a-wait", 1, func(uint64) error { return pipelineResponses() })
	mutanttest.Search(t, "burst-buffer-leaks", 3, sendBursts)
}

func TestIntakeMutants(t *testing.T) {
	mutanttest.Search(t, "accepts-without-limit", 1, func(uint64) error { return floodSlowRegistry() })
}
