package cli

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"millrace/internal/client/admin"
)

// Streams are a command's standard input, output and error.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
}

// Session holds what the commands of one invocation share: streams, global flags and connection settings.
type Session struct {
	Streams
	Connection
	Timeout time.Duration
	// LookupTime is the time that connecting is known to spend on name resolution.
	LookupTime time.Duration
	JSON       bool
	// NoWait makes Connect fail at once if the connection is refused. The first connection attempt sets it: only a broker that
	// has never been contacted may still be starting.
	NoWait bool
	// connected is true if the last Connect has reached a bootstrap broker.
	connected bool
	// noQuorum is true if the last Do failed while the controller quorum had no leader.
	noQuorum bool
	// question is what Do has yet to ask before the command destroys something.
	question string
	// preview is the function of Preview, or nil.
	preview func(context.Context, admin.Client)
	// warn prints what the user should know before answering it. It may be nil.
	warn func(context.Context, admin.Client)
	// progressVisible is true while the terminal's last line shows progress.
	progressVisible atomic.Bool
	terminal        sharedTerminal
}

// NewSession returns a session whose outputs escape control characters.
func NewSession(st Streams) *Session {
	return &Session{Streams: st.escaped(), Timeout: defaultTimeout}
}

// Execute runs a command line, prints its error if there is one, and returns the exit code.
func (s *Session) Execute(ctx context.Context, root *cobra.Command, args []string) int {
	root.SetArgs(args)
	root.SetIn(s.In)
	root.SetOut(s.Out)
	root.SetErr(s.Err)
	c, err := root.ExecuteContextC(ctx)
	if err == nil {
		return ExitOK
	}
	f := s.explain(ctx, c, err)
	if s.noQuorum && (f.Exit == ExitNoBroker || f.Exit == ExitTimeout) {
		f.Hint = "the controller quorum has no leader: a majority of its voters must be running; `millrace cluster describe` shows which are down"
	}
	s.printFailure(f)
	return f.Exit
}

// ConfigureRoot gives a complete command tree the global flags, usage errors and help layout.
func (s *Session) ConfigureRoot(root *cobra.Command) {
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		// A misspelled subcommand leaves its flags to the family, which does not know them.
		if words := c.Flags().Args(); len(words) > 0 && c.Annotations[familyKey] != "" {
			return unknownCommand(c, words[0])
		}
		return Usage(c, unknownFlag(c.Flags(), err))
	})
	root.PersistentFlags().BoolVar(&s.JSON, "json", false, "print JSON instead of human-readable text")
	root.PersistentPreRunE = func(c *cobra.Command, _ []string) error { return s.ApplyProfileFlag(c) }
	wrapUsage(root)
	acceptDurations(root)
	shapeHelp(root)
}

// familyKey is the annotation of a command that only groups others.
const familyKey = "family"

// Family makes c a command that only groups others: alone it shows its help, and an unknown subcommand is a usage error.
func Family(c *cobra.Command) {
	annotate(c, effectKey, "")
	annotate(c, familyKey, "true")
	c.Args = cobra.ArbitraryArgs
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			return c.Help()
		}
		return unknownCommand(c, args[0])
	}
}

func unknownCommand(family *cobra.Command, word string) error {
	return Usage(family, fmt.Errorf("unknown command %q%s", family.CommandPath()+" "+word, suggestion(family, word)))
}

// wrapUsage turns argument validation errors of all commands into usage errors.
func wrapUsage(c *cobra.Command) {
	if check := c.Args; check != nil {
		c.Args = func(c *cobra.Command, args []string) error {
			if err := check(c, args); err != nil {
				return Usage(c, err)
			}
			return nil
		}
	}
	for _, sub := range c.Commands() {
		wrapUsage(sub)
	}
}
