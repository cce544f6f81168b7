package topcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/system/ctxtime"
)

// refreshInterval is the pause between two samples on a terminal.
const refreshInterval = 2 * time.Second

// Command returns `millrace top`.
func Command(s *cli.Session) *cobra.Command {
	var q admin.TopQuery
	var once bool
	c := &cobra.Command{
		Use:        "top",
		SuggestFor: []string{"clients", "client", "connections"},
		Short:      "Show the busiest clients, and what they should change",
		Long: "Show the clients' rates over the last 10 to 15 seconds, with advice and a quota command for those that " +
			"waste resources. On a terminal it refreshes until Ctrl-C. Otherwise it prints one sample, and the exit code " +
			"is 8 if a broker did not answer. See docs/top.md.",
		Example:     "  millrace top\n  millrace top --sort requests --topic orders\n  millrace top --limit 0 --json",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE:        func(c *cobra.Command, _ []string) error { return run(s, c, q, once) },
	}
	f := c.Flags()
	f.StringVar(&q.Sort, "sort", admin.TopSorts[0], "sort by `KEY`: "+strings.Join(admin.TopSorts, ", "))
	f.StringVar(&q.Topic, "topic", "", "only the clients of this `TOPIC`, with their bytes and batches in it")
	f.StringVar(&q.User, "user", "", "only the clients of this `USER`")
	f.Int32SliceVar(&q.Brokers, "broker", nil, "only the requests to the brokers with these `IDS`")
	f.IntVar(&q.Limit, "limit", 20, "show the first `N` clients and those with advice; 0 shows all")
	f.BoolVar(&once, "once", false, "print one sample, also on a terminal")
	s.ClientFlags(c)
	s.TimeoutFlag(c)
	return c
}

func check(c *cobra.Command, q admin.TopQuery) error {
	if q.Limit < 0 {
		return errors.New("--limit must not be negative")
	}
	for _, name := range []string{"topic", "user"} {
		if f := c.Flags().Lookup(name); f.Changed && f.Value.String() == "" {
			return fmt.Errorf("--%s is empty", name)
		}
	}
	return q.Check()
}

func run(s *cli.Session, c *cobra.Command, q admin.TopQuery, once bool) error {
	if err := check(c, q); err != nil {
		return cli.Usage(c, err)
	}
	// --timeout limits each sample.
	return s.Do(c.Context(), func(_ context.Context, k admin.Client) error {
		sample := func() (*admin.Top, error) {
			ctx, cancel := context.WithTimeout(c.Context(), s.Timeout)
			defer cancel()
			top, err := k.Top(ctx, q)
			if err == nil {
				appendToCommands(top, connectionFlags(s, c))
			}
			return top, err
		}
		top, err := sample()
		if err != nil {
			return err
		}
		if !once && !s.JSON && cli.IsTerminal(s.Out) {
			return refresh(c.Context(), s, top, sample)
		}
		if err := s.Print(top, func() error { return printSample(s, top) }); err != nil {
			return err
		}
		return incomplete(top)
	})
}

// connectionFlags repeats the flags that chose the cluster, so that a printed command reaches the same one.
func connectionFlags(s *cli.Session, c *cobra.Command) (flags string) {
	for _, name := range []string{"brokers", "client-config", "profile"} {
		f := c.Flags().Lookup(name)
		if !f.Changed {
			continue
		}
		value := f.Value.String()
		if name == "brokers" {
			value = strings.Join(s.Brokers, ",")
		}
		flags += " --" + name + " " + strings.TrimPrefix(human.ShellArgument(value, strings.ToUpper(name)), "-- ")
	}
	return flags
}

func appendToCommands(top *admin.Top, flags string) {
	extend := func(q *admin.QuotaAdvice) {
		if q.Command != "" {
			q.Command += flags
		}
	}
	for i := range top.Clients {
		c := &top.Clients[i]
		extend(&c.Quota)
		for j := range c.Advice {
			extend(&c.Advice[j].Quota)
		}
	}
}

// incomplete returns a failure unless every broker has answered.
func incomplete(top *admin.Top) error {
	var ids []int32
	for _, m := range top.Missing {
		ids = append(ids, m.Broker)
	}
	if len(ids) == 0 {
		return nil
	}
	return &cli.Failure{
		Exit: cli.ExitInconclusive, Message: "the sample lacks " + human.Brokers(ids), Hint: "see `millrace cluster describe`",
	}
}

// refresh redraws the terminal until an interrupt. The last screen stays, so that its commands can be copied. A failed
// sample does not end it, since the cluster may be overloaded or restarting.
func refresh(ctx context.Context, s *cli.Session, top *admin.Top, sample func() (*admin.Top, error)) error {
	const clearScreen = "\033[H\033[2J"
	for text := screen(top, s.Out); ctx.Err() == nil; {
		if _, err := fmt.Fprint(cli.Unescaped(s.Out), clearScreen+text); err != nil {
			return err
		}
		if ctxtime.Sleep(ctx, refreshInterval) != nil {
			break
		}
		if next, err := sample(); err == nil {
			text = screen(next, s.Out)
		} else {
			text = "no sample, trying again: " + human.OneLine(err.Error()) + "\n"
		}
	}
	return nil
}
