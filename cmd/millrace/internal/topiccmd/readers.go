package topiccmd

import (
	"context"
	"maps"
	"slices"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
)

// readersOf limits the query, so that a broker that hangs does not use up the time of the command itself.
func readersOf(ctx context.Context, s *cli.Session, k admin.Client, q admin.ReadersQuery) map[string]admin.TopicReaders {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout/4)
	defer cancel()
	return k.Readers(ctx, q)
}

// warnOfReaders names the readers of topics before a command asks for its confirmation.
func warnOfReaders(ctx context.Context, s *cli.Session, k admin.Client, q admin.ReadersQuery) {
	all := readersOf(ctx, s, k, q)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if sentence := all[name].Sentence(); sentence != "" {
			cli.Printf(s.Err, "topic %s: %s\n", name, sentence)
		}
	}
}

// noteReaders names the readers that topics had before a deletion.
func noteReaders(s *cli.Session, readers map[string]admin.TopicReaders) {
	for _, name := range slices.Sorted(maps.Keys(readers)) {
		if sentence := readers[name].Sentence(); sentence != "" {
			s.Note("topic %s, before the deletion: %s", name, sentence)
		}
	}
}

func addReaders(ctx context.Context, s *cli.Session, k admin.Client, topics []admin.Topic) {
	q := admin.ReadersQuery{Lag: true}
	for _, t := range topics {
		q.Topics = append(q.Topics, t.Name)
	}
	all := readersOf(ctx, s, k, q)
	for i := range topics {
		topics[i].Readers = new(all[topics[i].Name])
	}
}

// printReaders prints nothing for a topic that is known to have no readers.
func printReaders(s *cli.Session, r *admin.TopicReaders) {
	for _, reader := range r.Known {
		if reader.Kind == admin.ReaderReplay {
			cli.Printf(s.Out, "read by %s\n", admin.ReaderName(reader))
			continue
		}
		idle := ""
		if !reader.Active {
			idle = ", no member subscribes"
		}
		lag := admin.LagText(reader.Lag, reader.LagIncomplete)
		if reader.Kind == adminapi.ReaderMirror {
			lag = "known only to its cluster"
		}
		cli.Printf(s.Out, "read by %s, lag %s%s\n", admin.ReaderName(reader), lag, idle)
	}
	for _, reason := range r.Unknown {
		cli.Printf(s.Out, "unknown readers: %s\n", reason)
	}
}
