// Command simonly is `millrace sim` without the other commands, for the edit-and-run loop: `make seed SEED=7`. After a
// change to the broker it compiles neither the HTTP APIs nor the commands that start brokers.
package main

import (
	"os"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/simcmd"
)

func main() {
	args, streams := os.Args[1:], cli.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}
	s := cli.NewSession(streams)
	root := &cobra.Command{Use: "millrace"}
	cli.Family(root)
	root.AddCommand(simcmd.Command(s))
	s.ConfigureRoot(root)
	os.Exit(s.Execute(cli.Interruptible(args, streams), root, args))
}
