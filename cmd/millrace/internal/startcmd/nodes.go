package startcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"millrace"
	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/startapply"
	"millrace/internal/base/address"
	"millrace/internal/server/web"
	"millrace/internal/storage/diskwatch"
	"millrace/internal/system/oserror"
	"millrace/internal/system/textfile"
	"millrace/node"
	"millrace/node/config"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/host/machine"
)

// startedNode is a node that runs in this process.
type startedNode struct {
	setup
	id      int32
	broker  *millrace.Broker
	buffers *host.Pool
	// applying is nil without --apply.
	applying *startapply.Background
}

// slowStart is the time after which a node reports that it is waiting for its peers.
const slowStart = 2 * time.Second

// startNodes starts all nodes concurrently, since each waits for the others. It returns nil if ctx ended before they were up.
func startNodes(ctx context.Context, s *cli.Session, setups []setup, log *slog.Logger) ([]*startedNode, error) {
	nodes := make([]*startedNode, len(setups))
	errs := make([]error, len(setups))
	starting, failed := context.WithCancel(ctx)
	defer failed()
	slow := time.AfterFunc(slowStart, func() {
		p := &setups[0].config
		if others := web.OtherPeers(p.Peers, p.NodeID, p.Properties); len(setups) == 1 && len(others) > 0 {
			s.Note("%s", others.Waiting())
		}
	})
	defer slow.Stop()
	var wait sync.WaitGroup
	for i, p := range setups {
		wait.Go(func() {
			if nodes[i], errs[i] = startNode(starting, p, log); errs[i] != nil {
				failed()
			}
		})
	}
	wait.Wait()
	var first error
	for _, err := range errs {
		if err != nil && (first == nil || errors.Is(first, errCancelled)) {
			first = err
		}
	}
	if first == nil {
		return nodes, nil
	}
	var running []*startedNode
	for _, n := range nodes {
		if n != nil {
			running = append(running, n)
		}
	}
	if err := stopNodes(running); err != nil {
		log.Warn("node did not shut down cleanly", "error", err)
	}
	if errors.Is(first, errCancelled) {
		return nil, nil
	}
	return nil, first
}

var errCancelled = errors.New("cancelled before the node was up")

func startNode(ctx context.Context, p setup, log *slog.Logger) (*startedNode, error) {
	if p.several {
		log = log.With("node", p.config.NodeID)
	}
	if textfile.HasMark(p.config.Secret) {
		log.Warn("secret file has a byte-order mark; the other brokers need a byte-identical file")
	}
	n := &startedNode{}
	p.config.Log, p.config.Files = log, machine.FileLimit()/max(p.nodes, 1)
	p.config.Tune = func(c *node.Config, h *host.Host) {
		n.buffers, c.Users, c.Audit, c.Joinable, c.PastDamage = h.Buffers, p.users, p.audit, p.joinable, p.skipCorrupt
		c.DeclaredUsers = p.derived.Users
		c.MachineMemory = machine.TotalMemory() / int64(max(p.nodes, 1))
		c.ClusterID = cmp.Or(c.ClusterID, p.derived.ClusterID.Value)
		if p.diskDelay != "" {
			h.Disk = diskwatch.Wrap(h.Disk, p.diskDelay)
			if h.WAL != nil {
				h.WAL.Disk = diskwatch.Wrap(h.WAL.Disk, p.diskDelay)
			}
		}
		if p.join != nil {
			c.Join = func() ([]node.Peer, error) { return nodePeers(p.join()) }
		}
	}
	if p.startup != nil {
		p.config.BeforeReady = func(ctx context.Context, b *millrace.Broker) { n.applying = p.startup.Run(ctx, b.Node(), log) }
	}
	var err error
	n.broker, err = millrace.Start(ctx, p.config)
	for err != nil && p.after != "" && addressInUse(err) && listenAddress(err) == p.config.Listen {
		// A broker that started at the same moment chose the same port.
		if p.config.Listen, err = freeAfter(p.after); err == nil {
			n.broker, err = millrace.Start(ctx, p.config)
		}
	}
	n.setup = p
	if err != nil {
		n.applying.Stop()
		if ctx.Err() != nil {
			return nil, errCancelled
		}
		return nil, explainStart(p.secrets.Hide(err), p)
	}
	n.id = n.broker.Node().NodeID()

	for _, r := range n.broker.Node().Risks() {
		if r.Listener == "" {
			log.Warn(r.Message)
		} else {
			log.Warn(r.Message, "listen", r.Listen)
		}
	}
	return n, nil
}

// stopNodes stops the nodes. A single node transfers leadership first; a whole cluster just closes.
func stopNodes(nodes []*startedNode) error {
	errs := make([]error, len(nodes))
	var wait sync.WaitGroup
	for i, n := range nodes {

		wait.Go(func() {
			n.applying.Stop()
			if len(nodes) > 1 {
				errs[i] = n.broker.Close()
			} else {
				errs[i] = n.broker.Stop()
			}

		})
	}
	wait.Wait()
	return errors.Join(errs...)
}

// listening returns the client addresses: HOST:PORT for the PLAINTEXT listener, and NAME://HOST:PORT for others.
func listening(n *startedNode) []string {
	var list []string
	for _, l := range n.broker.Node().Listeners() {
		if l.Name != config.Plaintext.String() {
			l.Listen = l.Name + "://" + l.Listen
		}
		list = append(list, l.Listen)
	}
	return list
}

func announce(s *cli.Session, n *startedNode) {
	data := cli.AbsPath(n.data)
	_, address, _ := strings.Cut(n.broker.HTTPURL(), "://")
	if s.JSON {
		s.PrintJSON(map[string]any{"node": n.id, "listen": n.broker.Addr(), "listeners": listening(n), "data": data, "http": address,
			"registry": n.broker.RegistryURL(), "rest": n.broker.RESTURL(), "console": n.broker.ConsoleURL()})
		return
	}
	who := "millrace:"
	if n.several || len(n.config.Peers) > 1 || n.join != nil {
		who = fmt.Sprintf("millrace: node %d", n.id)
	}
	line := fmt.Sprintf("%s listening on %s, data in %s", who, strings.Join(listening(n), ", "), data)
	if address != "" {
		line += ", metrics at " + n.broker.HTTPURL() + "/metrics"
	}
	fmt.Fprintln(s.Out, line)
	announceAPIs(s, n, n.broker.RegistryURL())
}

// addressInUse reports whether err is a failure to bind an address that is in use.
func addressInUse(err error) bool {
	return oserror.Is(err, syscall.EADDRINUSE) || errors.Is(err, address.ErrOverlap)
}

// listenAddress returns the address on which a broker has failed to listen, or "".
func listenAddress(err error) string {
	if failure, ok := errors.AsType[*address.ListenError](err); ok {
		return failure.Address
	}
	if failure, ok := errors.AsType[*net.OpError](err); ok && failure.Addr != nil {
		return failure.Addr.String()
	}
	return ""
}

// explainStart adds an exit code and a hint to a startup error.
func explainStart(err error, p setup) error {
	f := &cli.Failure{Exit: cli.ExitFailed, Message: err.Error()}
	setting, bySetting := errors.AsType[*web.SettingError](err)
	switch {
	case bySetting && errors.Is(err, web.ErrConfig):
		return cli.UsageError{Err: fmt.Errorf("%s %s: %w", setting.Flag, setting.Value, setting.Err), Command: "millrace start"}
	case errors.Is(err, web.ErrConfig):
		_, cause, _ := strings.Cut(err.Error(), web.ErrConfig.Error()+": ")
		return cli.UsageError{Err: errors.New("--http: " + cause), Command: "millrace start"}
	case bySetting:
		f.Message = fmt.Sprintf("%s %s: %v", setting.Flag, setting.Value, setting.Err)
		f.Hint = fmt.Sprintf(`choose another address with %[1]s, or none with %[1]s=""`, setting.Flag)
	case errors.Is(err, node.ErrFirstStart):
		f.Exit, f.Message = cli.ExitUsage, strings.TrimPrefix(err.Error(), node.ErrConfig.Error()+": ")
		f.Hint = "docs/configuration.md lists what to change in a Kafka server.properties file"
	case errors.Is(err, node.ErrConfig):
		f.Exit, f.Message = cli.ExitUsage, strings.TrimPrefix(err.Error(), node.ErrConfig.Error()+": ")
		f.Hint = "see `millrace start --help`: --node-id, --peers, --listen, --advertise, --secret-file"
		if p.config.Properties["listeners"] != "" {
			f.Hint = "the properties define the listeners; see docs/listeners.md and docs/authentication.md for examples"
		}
	case errors.Is(err, datadir.ErrNoCluster):
		f.Hint = "check that the volume of " + cli.AbsPath(p.data) + " is mounted; if its data is lost, see docs/identity.md"
		if !p.options.clusterIDGiven && p.options.pinFile != "" {
			f.Hint += "; for a new cluster, delete " + p.options.pinFile
		}
	case errors.Is(err, host.ErrLocked):
		f.Hint = "another broker is using " + p.data + "; stop it, or choose another directory with --data"
	case addressInUse(err):
		f.Hint = addressHint(err, p)
	}
	f.Hint = cmp.Or(p.options.containerHint(err, errors.Is(err, node.ErrFirstStart)), f.Hint)
	return f
}

// explainStop adds a hint to the fatal error of a running broker, unless the error has its own remedy.
func explainStop(err error) error {
	f := &cli.Failure{Exit: cli.ExitFailed, Message: "the broker stopped: " + err.Error()}
	if !errors.Is(err, datadir.ErrRefusedRecovery) && !errors.Is(err, datadir.ErrSecondCluster) {
		f.Hint = "acknowledged records are safe unless the disk lost them; check the disk's health and free space, then restart"
	}
	return f
}
