package cli

import (
	"bufio"
	"context"
	"fmt"
	"strings"

	"millrace/internal/client/admin"
)

// WarnBeforeQuestion makes [Session.Do] call warn if it is about to ask for a confirmation.
func (s *Session) WarnBeforeQuestion(warn func(context.Context, admin.Client)) { s.warn = warn }

// confirm asks the pending question, once.
func (s *Session) confirm(ctx context.Context) error {
	cluster := strings.Join(s.Brokers, ",")
	if s.profile != "" {
		cluster += ", profile " + s.profile
	}
	return s.Confirm(ctx, "cluster at "+cluster)
}

// Confirm asks the pending question of a command that does not call [Session.Do]. where names what the command would change.
func (s *Session) Confirm(ctx context.Context, where string) error {
	if s.question == "" {
		return nil
	}
	Printf(s.Err, "%s (%s)? [y/N] ", s.question, where)
	s.question = ""
	answer := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(s.In).ReadString('\n') // the end of the input is a no
		answer <- line
	}()
	select {
	case <-ctx.Done():
		fmt.Fprintln(s.Err)
		return ctx.Err()
	case line := <-answer:
		if line = strings.ToLower(strings.TrimSpace(line)); line == "y" || line == "yes" {
			return nil
		}
		return &Failure{Exit: ExitFailed, Message: "not confirmed; nothing was changed", Hint: "--yes skips the question"}
	}
}
