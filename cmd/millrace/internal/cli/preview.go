package cli

import (
	"context"
	"time"

	"millrace/internal/client/admin"
)

// previewTimeout limits a preview. It does not count against --timeout, so that it cannot make a command fail.
const previewTimeout = 10 * time.Second

// Preview makes [Session.Do] call show before its question, and also if it asks none. show warns of what the command
// gives up, and cannot stop it.
func (s *Session) Preview(show func(context.Context, admin.Client)) { s.preview = show }

func (s *Session) showPreview(ctx context.Context, k admin.Client) {
	if s.preview == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, min(s.Timeout, previewTimeout))
	defer cancel()
	s.preview(ctx, k)
}

// WarnOfLoss writes a warning to standard error. With --json it does so only on a terminal, because a program expects
// nothing but an error there; the command's result must have the same facts.
func (s *Session) WarnOfLoss(format string, args ...any) {
	if !s.JSON || IsTerminal(s.Err) {
		Printf(s.Err, "warning: "+format+"\n", args...)
	}
}
