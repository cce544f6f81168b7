package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	broker "millrace"
	"millrace/internal/textfile"
	"millrace/internal/web"
	"millrace/node"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/host/machine"
)

// startedNode is a node that runs in this process.
type startedNode struct {
	setup
	id      int32
	broker  *broker.Broker
	buffers *host.Pool
}

// patience is how long a node waits for the others before it says so.
const patience = 2 * time.Second

// startNodes starts all nodes side by side, since each waits for the others. It returns nil when ctx ended before they
// were up.
func (s *session) startNodes(ctx context.Context, setups []setup, log *slog.Logger) ([]*startedNode, error) {
	nodes := make([]*startedNode, len(setups))
	errs := make([]error, len(setups))
	starting, failed := context.WithCancel(ctx)
	defer failed()
	slow := time.AfterFunc(patience, func() {
		p := &setups[0].config
		if others := web.OtherPeers(p.Peers, p.NodeID, p.Properties); len(setups) == 1 && len(others) > 0 {
			s.note("%s", others.Waiting())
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
	if textfile.Marked(p.config.Secret) {
		log.Warn("secret file is UTF-16 or has a byte-order mark; the other brokers need a byte-identical file")
	}
	n := &startedNode{}
	p.config.Log, p.config.Files = log, machine.FileLimit()/max(p.nodes, 1)
	p.config.Tune = func(c *node.Config, h *host.Host) {
		n.buffers, c.Users, c.Audit, c.Joinable, c.PastDamage = h.Buffers, p.users, p.audit, p.joinable, p.pastDamage
		if p.join != nil {
			c.Join = func() ([]node.Peer, error) { return nodePeers(p.join()) }
		}
	}
	var err error
	n.broker, err = broker.Start(ctx, p.config)
	for err != nil && p.after != "" && taken(err) && strings.Contains(err.Error(), "listen on "+p.config.Listen+":") {
		// by a broker that was started at the same moment, and chose the same port
		if p.config.Listen, err = freeAfter(p.after); err == nil {
			n.broker, err = broker.Start(ctx, p.config)
		}
	}
	n.setup = p
	if err != nil {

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

// stopNodes ends nodes: one hands over to the others of its cluster first, a whole cluster ends as it is.
func stopNodes(nodes []*startedNode) error {
	errs := make([]error, len(nodes))
	var wait sync.WaitGroup
	for i, n := range nodes {

		wait.Go(func() {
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

// listening are the addresses for clients: those of plaintext ones alone, the others as NAME://HOST:PORT.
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

func (s *session) announce(n *startedNode) {
	data := fullPath(n.data)
	_, address, _ := strings.Cut(n.broker.HTTPURL(), "://")
	if s.json {
		s.printJSON(map[string]any{"node": n.id, "listen": n.broker.Addr(), "listeners": listening(n), "data": data, "http": address})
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
	fmt.Fprintln(s.out, line)
}

// taken says that something else listens on an address.
func taken(err error) bool { return strings.Contains(err.Error(), "address already in use") }

// explainStart adds what to do to what went wrong.
func explainStart(err error, p setup) error {
	f := &failure{exit: exitFailed, message: err.Error()}
	switch {
	case errors.Is(err, web.ErrConfig):
		_, cause, _ := strings.Cut(err.Error(), web.ErrConfig.Error()+": ")
		return usageError{errors.New("--http: " + cause), "millrace start"}
	case errors.Is(err, web.ErrListen):
		f.message = "--http " + p.config.HTTP.Listen + strings.TrimPrefix(err.Error(), web.ErrListen.Error())
		f.hint = `choose another address with --http, or none with --http=""`
	case errors.Is(err, node.ErrFirstStart):
		f.exit, f.message = exitUsage, strings.TrimPrefix(err.Error(), node.ErrConfig.Error()+": ")
		f.hint = "docs/configuration.md lists what to change in a Kafka server.properties file"
	case errors.Is(err, node.ErrConfig):
		f.exit, f.message = exitUsage, strings.TrimPrefix(err.Error(), node.ErrConfig.Error()+": ")
		f.hint = "see `millrace start --help`: --node-id, --peers, --listen, --advertise, --secret-file"
		if p.config.Properties["listeners"] != "" {
			f.hint = "the properties define the listeners; see docs/listeners.md and docs/authentication.md for examples"
		}
	case errors.Is(err, host.ErrLocked):
		f.hint = "another broker is using " + p.data + "; stop it, or choose another directory with --data"
	case taken(err):
		f.hint = "address " + p.config.Listen + " is in use; choose another with --listen"
		if len(p.config.Peers) > 1 {
			f.hint = "address " + p.config.Listen + " or the peer address is in use; choose others with --listen and --peers"
		}
	}
	return f
}
