package main

import "github.com/spf13/cobra"

// brokerCommands are those of `millrace broker`: what is done to a single one.
type brokerCommands struct{ *session }

func (s brokerCommands) family() *cobra.Command {
	c := &cobra.Command{
		Use:   "broker",
		Short: "Decommission or replace a broker, or check that it can stop",
	}
	family(c)
	s.addClientCommands(c, s.canStop(), s.drain(), s.remove(), s.replace())
	return c
}
