package main

import (
	"cmp"
	"context"
	"os"
	"testing"

	"millrace/internal/testkit/failtest"
	"millrace/millracetest"
)

// billing describes the service with a bug.
func billing(t *testing.T, bug string) millracetest.Program {
	if os.Getenv("MILLRACE_SEED") == "" {
		t.Skip("it takes minutes of real time: use `millrace sim test`, or set MILLRACE_SEED")
	}
	return millracetest.Program{
		Guarantee: millracetest.ExactlyOnce,
		From:      "orders",
		To:        []string{"invoices"},
		Topics:    []string{"notifications"},
		Run: func(ctx context.Context, in *millracetest.Instance) error {
			return service{in.Brokers}.run(ctx, bug)
		},
	}
}

// TestService passes, unless the variable BUG names a bug.
func TestService(t *testing.T) {
	millracetest.Chaos(t, billing(t, cmp.Or(os.Getenv("BUG"), "none")))
}

// wantFound checks that the report on a bug has all parts.
func wantFound(t *testing.T, bug string, parts ...string) {
	t.Helper()
	program := billing(t, bug)
	failtest.Want(t, func(t *failtest.T) { millracetest.Chaos(t, program) }, parts...)
}

func TestFindsCommitBeforeProcessing(t *testing.T) {
	wantFound(t, "commit-before-processing", "lost: offsets were committed with no output",
		"franz-go: commit or mark records after")
}

func TestFindsNoIdempotence(t *testing.T) {
	wantFound(t, "no-idempotence", "written twice to invoices by retries",
		"franz-go: remove kgo.DisableIdempotentWrite")
}

func TestFindsAbortedSideEffects(t *testing.T) {
	wantFound(t, "aborted-side-effects", "of aborted transactions", "franz-go: kgo.TransactionalID")
}
