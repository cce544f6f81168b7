package main

import (
	"time"

	"github.com/spf13/cobra"
)

// brokerCommands are those of `millrace broker`: what is done to a single one.
type brokerCommands struct{ *session }

func (s brokerCommands) family() *cobra.Command {
	c := &cobra.Command{
		Use:   "broker",
		Short: "Decommission or replace a broker, or check that it can stop",
	}
	family(c)
	for _, sub := range []*cobra.Command{s.canStop(), s.drain(), s.remove(), s.replace()} {
		s.clientFlags(sub)
		sub.Flags().DurationVar(&s.timeout, "timeout", 30*time.Second, "how long to wait for broker responses")
		c.AddCommand(sub)
	}
	return c
}
