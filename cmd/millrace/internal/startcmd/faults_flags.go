package startcmd

import (
	"cmp"
	"fmt"
	"net"
	"slices"

	"github.com/spf13/pflag"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/settings"
	"millrace/internal/testkit/faultapi"
	"millrace/internal/testkit/faultapi/faultwire"
	"millrace/internal/testkit/testcluster"
	"millrace/node/config"
)

// faultFlags are the flags of `millrace start --faults`.
type faultFlags struct {
	on, freePorts, exitOnEOF bool
	listen                   string
	seed                     uint64
	security                 testcluster.Security
}

func (o *faultFlags) register(f *pflag.FlagSet) {
	f.BoolVar(&o.on, "faults", false, "run a test cluster whose faults are controlled by millrace fault or over HTTP; loopback only, and in memory without --data")
	f.StringVar(&o.listen, "fault-listen", faultwire.DefaultAddr, "with --faults: `HOST:PORT` of the fault API")
	f.Uint64Var(&o.seed, "fault-seed", 1, "with --faults: seed of the rules that hit by chance")
	f.BoolVar(&o.security.TLS, "client-tls", false, "with --faults: clients must use TLS, and trust a generated CA")
	f.StringVar(&o.security.SASL, "client-sasl", "", "with --faults: clients must authenticate by this `MECHANISM`: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512")
	f.BoolVar(&o.freePorts, "free-ports", false, "with --faults: choose free ports instead of the default ones")
	f.BoolVar(&o.exitOnEOF, "exit-on-eof", false, "with --faults: exit when standard input closes, as it does when a parent process dies")
}

// checkFaultFlags refuses the flags that the chosen mode would ignore, and applies --free-ports. A new flag is refused with
// --faults until it is listed here.
func (o *options) checkFaultFlags(flags *pflag.FlagSet) (err error) {
	own := []string{"fault-listen", "fault-seed", "free-ports", "exit-on-eof", "client-tls", "client-sasl"}
	shared := []string{
		"faults", "json", "nodes", "data", "listen", "config", "override", "log-level", "audit", "rack", "machine", "past-damage", "kafka-env",
		"http", "http-open", "http-apis", "http-host", "http-origin", "http-public-url", "pprof", "registry", "rest", "console", "migrate",
	}
	flags.Visit(func(f *pflag.Flag) {
		switch isOwn := slices.Contains(own, f.Name); {
		case isOwn && !o.faults.on:
			err = fmt.Errorf("--%s requires --faults", f.Name)
		case o.faults.on && !isOwn && !slices.Contains(shared, f.Name):
			err = fmt.Errorf("--%s cannot be combined with --faults: a test cluster runs in one process, on loopback; for security it has --client-tls and --client-sasl", f.Name)
		}
	})
	if o.faults.freePorts {
		for name, addr := range map[string]*string{"listen": &o.listen, "http": &o.http, "fault-listen": &o.faults.listen} {
			if !flags.Changed(name) {
				*addr = "127.0.0.1:0"
			}
		}
	}
	return err
}

// testSetup is the configuration of a test cluster. Its data is an absolute path, or "" for memory.
type testSetup struct {
	options
	set                    *settings.Set
	resolved               config.Resolved
	clientAddrs, httpAddrs []string // by broker
	release                []func()
}

// testSetup validates the flags and properties. It changes nothing.
func (o options) testSetup() (*testSetup, error) {
	if !slices.Contains([]int{1, 3, 5}, o.nodes) {
		return nil, fmt.Errorf("--nodes %d: a cluster has one, three or five nodes", o.nodes)
	}
	if o.env.peerSecret != "" {
		return nil, fmt.Errorf("%s cannot be combined with --faults: a test cluster runs in one process", peerSecretVariable)
	}
	if !o.dataGiven {
		o.data = ""
	}
	given, err := o.properties()
	if err != nil {
		return nil, err
	}
	t := &testSetup{options: o, set: given}
	if t.resolved, err = resolveProperties(given.Values); err != nil || t.resolved.Unused != nil {
		return nil, cmp.Or(err, t.resolved.Unused)
	}
	for _, name := range []string{
		"listeners", "advertised.listeners", "node.id", "broker.id", "controller.quorum.voters",
		"controller.quorum.bootstrap.servers", "millrace.secret.file",
	} {
		if t.resolved.Properties[name] != "" {
			return nil, fmt.Errorf("%s (from %s) cannot be combined with --faults: a test cluster sets its own IDs and listeners", name, given.Source(name))
		}
	}
	if err := o.faults.security.Check(t.resolved.Properties); err != nil {
		return nil, err
	}
	if t.data, err = o.dataDirectory(t.resolved.Properties); err != nil {
		return nil, err
	}
	if t.data != "" {
		t.data = cli.AbsPath(t.data)
	}
	return t, t.chooseAddresses()
}

func (t *testSetup) chooseAddresses() error {
	for _, a := range []struct {
		flag, addr string
		optional   bool
	}{
		{"listen", t.listen, false}, {"fault-listen", t.faults.listen, false},
		{"http", t.http, true}, {"registry", t.apis.Registry, true}, {"rest", t.apis.REST, true},
	} {
		if a.optional && a.addr == "" {
			continue
		}
		if err := faultapi.CheckLoopback(a.addr); err != nil {
			return fmt.Errorf("--%s %s: %w; --faults serves only this machine", a.flag, a.addr, err)
		}
		if name, port, _ := net.SplitHostPort(a.addr); port == "0" && name != "127.0.0.1" && name != "localhost" {
			return fmt.Errorf("--%s %s: --faults chooses free ports only on 127.0.0.1", a.flag, a.addr)
		}
	}
	t.clientAddrs, t.httpAddrs = make([]string, t.nodes), make([]string, t.nodes)
	for i := range t.nodes {
		var err error
		if t.clientAddrs[i], err = portAfter(t.listen, i); err != nil {
			return fmt.Errorf("--listen %s: %w", t.listen, err)
		}
		if t.http == "" {
			continue
		}
		if t.httpAddrs[i], err = portAfter(t.http, i); err != nil {
			return fmt.Errorf("--http %s: %w", t.http, err)
		}
	}
	return nil
}

// reservePorts replaces port 0 in the HTTP addresses, so that a broker keeps its URLs across restarts.
func (t *testSetup) reservePorts() error {
	addrs := []*string{&t.apis.REST}
	for i := range t.httpAddrs {
		addrs = append(addrs, &t.httpAddrs[i])
	}
	for _, addr := range addrs {
		if _, port, _ := net.SplitHostPort(*addr); port != "0" {
			continue
		}
		reserved, release, err := testcluster.ReservePort()
		if err != nil {
			return fmt.Errorf("choose a free port: %w", err)
		}
		*addr, t.release = reserved, append(t.release, release)
	}
	return nil
}

func (t *testSetup) cleanUp() {
	for _, release := range t.release {
		release()
	}
}
