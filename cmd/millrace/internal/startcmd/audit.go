package startcmd

import (
	"fmt"
	"log/slog"
	"os"

	"millrace/cmd/millrace/internal/cli"
)

// auditTo opens the audit log for appending, readable only by its owner. It is opened before the broker starts, so that a
// broker never runs unaudited by mistake.
func auditTo(name string, log *slog.Logger) (func(line []byte), error) {
	f, err := os.OpenFile(name, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, cli.UsageError{Err: fmt.Errorf("--audit: %w", err), Command: "millrace start"}
	}
	return func(line []byte) {
		if _, err := f.Write(line); err != nil {
			log.Error("audit log write failed; event lost", "file", name, "error", err)
		}
	}, nil
}
