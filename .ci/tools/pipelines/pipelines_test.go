package pipelines

import (
	"context"
	"testing"

	"millrace/internal/testkit/failtest"
	"millrace/millracetest"
)

// pipeline is a program that has a bug if commitFirst is set.
type pipeline func(ctx context.Context, brokers []string, commitFirst bool) error

func (p pipeline) program(commitFirst bool) millracetest.Program {
	return millracetest.Program{
		Guarantee: millracetest.AtLeastOnce,
		From:      "orders",
		To:        []string{"invoices"},
		Run: func(ctx context.Context, in *millracetest.Instance) error {
			return p(ctx, in.Brokers, commitFirst)
		},
	}
}

func wantPass(t *testing.T, p pipeline) {
	t.Parallel()
	millracetest.Chaos(t, p.program(false))
}

// wantLoss checks that the report names the lost records, and has advice for the library.
func wantLoss(t *testing.T, p pipeline, fix string) {
	t.Parallel()
	failtest.Want(t, func(t *failtest.T) { millracetest.Chaos(t, p.program(true)) },
		"lost: offsets were committed with no output", "The offsets were committed before the output", fix)
}

func TestSarama(t *testing.T)  { wantPass(t, withSarama) }
func TestKafkaGo(t *testing.T) { wantPass(t, withKafkaGo) }

func TestSaramaCommitsFirst(t *testing.T) {
	wantLoss(t, withSarama, "sarama: call MarkMessage after the write")
}

func TestKafkaGoCommitsFirst(t *testing.T) {
	wantLoss(t, withKafkaGo, "kafka-go: CommitMessages after WriteMessages")
}
