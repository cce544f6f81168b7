package topiccmd

import (
	"context"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
)

// copyWarner names the set-aside copies that a deletion removes. It does so once: before the confirmation if there is
// one, and otherwise before the request.
type copyWarner struct {
	session *cli.Session
	done    bool
}

func (w *copyWarner) ofTopics(ctx context.Context, k admin.Client, names []string) {
	w.warn(ctx, names, func(ctx context.Context) map[string]string { return k.CopyWarnings(ctx, names) })
}

func (w *copyWarner) ofDeleted(ctx context.Context, k admin.Client, t adminapi.DeletedTopic) {
	w.warn(ctx, []string{t.Name}, func(ctx context.Context) map[string]string {
		copies, err := k.Copies(ctx)
		if err != nil {
			return map[string]string{t.Name: "whether it has set-aside copies is unknown: " + err.Error()}
		}
		return map[string]string{t.Name: copies.DeletionWarning(t.ID)}
	})
}

// warn limits the query, so that a broker that hangs does not use up the time of the command itself.
func (w *copyWarner) warn(ctx context.Context, names []string, query func(context.Context) map[string]string) {
	if w.done {
		return
	}
	w.done = true
	ctx, cancel := context.WithTimeout(ctx, w.session.Timeout/4)
	defer cancel()
	warnings := query(ctx)
	for _, name := range names {
		if warnings[name] != "" {
			cli.Printf(w.session.Err, "topic %s: %s\n", name, warnings[name])
		}
	}
}
