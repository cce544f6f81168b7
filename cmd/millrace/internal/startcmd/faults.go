package startcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"millrace"
	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/server/web"
	"millrace/internal/testkit/faultapi"
	"millrace/internal/testkit/faultapi/faultwire"
	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/testcluster"
	"millrace/node"
	"millrace/node/host"
)

// startFaults runs a test cluster and its fault API until ctx ends.
func startFaults(ctx context.Context, s *cli.Session, o options) error {
	log, drain, err := logger(s, o.logLevel)
	if err != nil {
		return err
	}
	defer drain()
	t, err := o.testSetup()
	if err != nil {
		return cli.UsageError{Err: err, Command: "millrace start"}
	}
	defer t.cleanUp()
	warnUnused(t.set, log)
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if o.faults.exitOnEOF {
		go func() {
			_, _ = io.Copy(io.Discard, s.In) // an error is an end too
			stop()
		}()
	}
	listener, err := faultapi.Listen(o.faults.listen)
	if err != nil {
		return &cli.Failure{Exit: cli.ExitFailed, Message: fmt.Sprintf("--fault-listen %s: %v", o.faults.listen, err), Hint: freePortsHint}
	}
	defer listener.Close()
	rules := faultrule.NewInjector(o.faults.seed, nil)
	cluster, err := t.start(ctx, log, rules)
	if err != nil {
		if ctx.Err() != nil {
			return nil // interrupted during startup
		}
		return t.explain(err)
	}
	security, err := t.clientSecurity(cluster)
	if err != nil {
		return errors.Join(err, cluster.Close())
	}
	server := faultapi.NewServer(cluster, rules)
	server.ErrorLog = slog.NewLogLogger(log.Handler(), slog.LevelDebug)
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	t.announce(s, cluster, "http://"+listener.Addr().String(), security)
	select {
	case <-ctx.Done():
	case err = <-served:
		err = fmt.Errorf("serve the fault API: %w", err)
	}
	return errors.Join(err, server.Close(), cluster.Close())
}

const freePortsHint = "choose another address, or let --free-ports choose all"

func (t *testSetup) start(ctx context.Context, log *slog.Logger, rules *faultrule.Injector) (*testcluster.Cluster, error) {
	var audit func([]byte)
	var err error
	if t.audit != "" {
		if audit, err = auditTo(t.audit, log); err != nil {
			return nil, err
		}
	}
	if err := t.reservePorts(); err != nil {
		return nil, err
	}
	if t.data != "" {
		if err := claimForFaults(t.data, t.nodes); err != nil {
			return nil, err
		}
	}
	c := testcluster.Options{Nodes: t.nodes, Dir: t.data, Listen: t.clientAddrs, Properties: t.resolved.Properties, Log: log, WrapConn: rules.Wrap}
	c.Registry, c.Security = t.apis.Registry, t.faults.security
	if c.Registry == "" && t.http != "" && t.apis.OnHTTP != web.APIsOff {
		c.Registry = "127.0.0.1:0"
	}
	c.Configure = func(id int32, b *millrace.Options) {
		b.Rack, b.Machine, b.APIs, b.Migrate = t.rack, t.machine, t.apis, t.migrate
		b.HTTP = millrace.HTTP{Listen: t.httpAddrs[id-1], Optional: !t.httpGiven, Open: t.httpOpen}
		if t.pprof {
			b.HTTP.Profiles = profiles()
		}
		if t.rack == "" && t.nodes > 1 {
			b.Rack = fmt.Sprintf("rack-%d", id)
		}
		if id > 1 {
			b.APIs.REST = ""
		}
		b.Tune = func(c *node.Config, _ *host.Host) { c.Audit, c.PastDamage = audit, t.skipCorrupt }
	}
	return testcluster.Start(ctx, c)
}

func (t *testSetup) explain(err error) error {
	if _, ok := errors.AsType[cli.UsageError](err); ok {
		return err
	}
	if addressInUse(err) {
		return &cli.Failure{Exit: cli.ExitFailed, Message: err.Error(), Hint: freePortsHint}
	}
	return explainStart(t.resolved.Secrets.Hide(err), setup{data: t.data})
}

// announce prints the one line that says that the cluster is ready.
func (t *testSetup) announce(s *cli.Session, c *testcluster.Cluster, url string, security *clientSecurity) {
	ready := struct {
		faultwire.State
		FaultAPI string          `json:"faultApi"`
		Registry string          `json:"registry"`
		REST     string          `json:"rest"`
		Console  string          `json:"console"`
		Data     string          `json:"data"`
		Security *clientSecurity `json:"security,omitempty"`
	}{State: faultapi.StateOf(c), FaultAPI: url, Registry: c.RegistryURL(), Data: t.data, Security: security}
	first := c.Broker(1) // nil if a client of the API was quicker
	if first != nil {
		ready.REST, ready.Console = first.RESTURL(), first.ConsoleURL()
	}
	if s.JSON {
		s.PrintJSON(ready)
		return
	}
	data := t.data
	if data == "" {
		data = "memory"
	}
	fmt.Fprintf(s.Out, "millrace: test cluster listening on %s, data in %s, fault API at %s\n", strings.Join(c.Addrs(), ","), data, url)
	if security != nil {
		fmt.Fprintln(s.Err, "millrace: clients need", security)
	}
	if first != nil {
		announceAPIs(s, &startedNode{broker: first, config: millrace.Options{APIs: t.apis}}, ready.Registry)
	}
}
