package main

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/aclcmd"
	"millrace/cmd/millrace/internal/applycmd"
	"millrace/cmd/millrace/internal/balancecmd"
	"millrace/cmd/millrace/internal/benchcmd"
	"millrace/cmd/millrace/internal/brokercmd"
	"millrace/cmd/millrace/internal/chaoscmd"
	"millrace/cmd/millrace/internal/checkcmd"
	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/clustercmd"
	"millrace/cmd/millrace/internal/completion"
	"millrace/cmd/millrace/internal/configcmd"
	"millrace/cmd/millrace/internal/debugcmd"
	"millrace/cmd/millrace/internal/faultcmd"
	"millrace/cmd/millrace/internal/groupcmd"
	"millrace/cmd/millrace/internal/kafkaimage"
	"millrace/cmd/millrace/internal/logincmd"
	"millrace/cmd/millrace/internal/mirrorcmd"
	"millrace/cmd/millrace/internal/movecmd"
	"millrace/cmd/millrace/internal/namespacecmd"
	"millrace/cmd/millrace/internal/podcmd"
	"millrace/cmd/millrace/internal/profilecmd"
	"millrace/cmd/millrace/internal/queuecmd"
	"millrace/cmd/millrace/internal/quotacmd"
	"millrace/cmd/millrace/internal/recordcmd"
	"millrace/cmd/millrace/internal/recovercmd"
	"millrace/cmd/millrace/internal/remotecmd"
	"millrace/cmd/millrace/internal/schemacmd"
	"millrace/cmd/millrace/internal/securecmd"
	"millrace/cmd/millrace/internal/simcmd"
	"millrace/cmd/millrace/internal/startcmd"
	"millrace/cmd/millrace/internal/startheap"
	"millrace/cmd/millrace/internal/starttime"
	"millrace/cmd/millrace/internal/tablecmd"
	"millrace/cmd/millrace/internal/topcmd"
	"millrace/cmd/millrace/internal/topiccmd"
	"millrace/cmd/millrace/internal/transactioncmd"
	"millrace/cmd/millrace/internal/usercmd"
	"millrace/cmd/millrace/internal/walcmd"
	"millrace/cmd/millrace/internal/zonescmd"
	_ "millrace/drivers/all" // the binary has every driver
)

// exitNoProgram is a shell's exit code for a program that does not exist.
const exitNoProgram = 127

func main() {
	startheap.Release()
	args, st := os.Args[1:], cli.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}
	if remedy := kafkaimage.MissingTool(os.Args[0], cli.FirstWord(args)); remedy != "" {
		fmt.Fprintln(os.Stderr, remedy)
		os.Exit(exitNoProgram)
	}
	if cli.FirstWord(args) == "start" {
		startcmd.RelaxTimers()
	}
	os.Exit(run(starttime.OfProcess(cli.Interruptible(args, st)), args, st))
}

// run executes one command line and returns its exit code.
func run(ctx context.Context, args []string, st cli.Streams) int {
	s := cli.NewSession(st)
	return s.Execute(ctx, rootCommand(s), args)
}

// rootCommand builds the command tree.
func rootCommand(s *cli.Session) *cobra.Command {
	root := &cobra.Command{
		Use:   "millrace",
		Short: "A distributed log that speaks the Kafka protocol",
		Long: "Millrace is a distributed log that speaks the Kafka protocol.\n\n" +
			"Start a broker with `millrace start`, then create a topic, produce to it and consume from it,\n" +
			"with the commands below or with any Kafka client.",
	}
	cli.Family(root)
	versionFlag(s, root)

	root.AddCommand(
		startcmd.Command(s),
		startcmd.ReadyCommand(s),
		topiccmd.Command(s),
		schemacmd.Command(s),
		groupcmd.Command(s),
		queuecmd.Command(s),
		transactioncmd.Command(s),
		clustercmd.Command(s),
		brokercmd.Command(s),
		movecmd.Command(s),
		zonescmd.Command(s),
		topcmd.Command(s),
		balancecmd.Command(s),
		remotecmd.Command(s),
		remotecmd.BackupCommand(s),
		mirrorcmd.Command(s),
		tablecmd.Command(s),
		recovercmd.Command(s),
		walcmd.Command(s),
		configcmd.Command(s),
		applycmd.Command(s),
		applycmd.ExportCommand(s),
		usercmd.Command(s),
		aclcmd.Command(s),
		quotacmd.Command(s),
		namespacecmd.Command(s),
		securecmd.Command(s),
		debugcmd.Command(s),
		benchcmd.Command(s),
		recordcmd.ProduceCommand(s),
		recordcmd.ConsumeCommand(s),
		simcmd.Command(s),
		chaoscmd.Command(s),
		faultcmd.Command(s),
		checkcmd.Command(s),
		profilecmd.Command(s),
		logincmd.LoginCommand(s),
		logincmd.LogoutCommand(s),
		podcmd.Command(s),
		versionCommand(s),
	)
	groupCommands(root)
	s.ConfigureRoot(root)
	completion.Register(s, root)
	return root
}
