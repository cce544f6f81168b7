package startcmd

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"millrace"
	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/securecmd"
	"millrace/node"
	"millrace/node/host"
	"millrace/node/host/machine"
)

// options are the flags of `millrace start`.
type options struct {
	data, listen, advertise, http, config, logLevel, audit string
	walDir                                                 string
	// secure is the directory created by `millrace secure init`.
	secure                     string
	httpGiven, httpOpen, pprof bool
	// skipCorrupt lets coordinators skip corrupt records.
	skipCorrupt bool
	diskDelay   string
	migrate     bool
	// listenGiven and dataGiven mean that the flags override the properties. overrides are the configs from --override.
	listenGiven, dataGiven bool
	overrides              []string
	env                    environment
	// dataSource is what has chosen the data directory.
	dataSource string
	// container, kafkaEnv, printConfig and topics are the flags for containers. root stands for / in the image's fixed paths.
	container, kafkaEnv, printConfig bool
	topics, root                     string
	// apply is the path of --apply.
	apply string
	// Cluster settings:
	nodeID, nodes          int
	peers                  []string
	join, clusterID        string
	pinFile                string
	clusterIDGiven         bool
	peerListen, secretFile string
	peerAdvertise          string
	rack, machine          string
	certificates           millrace.Certificates
	transition             transitionFlags
	apis                   millrace.APIs
	faults                 faultFlags
}

// Command returns `millrace start`.
func Command(s *cli.Session) *cobra.Command {
	o := options{root: "/"}
	c := &cobra.Command{
		Use:        "start",
		SuggestFor: []string{"serve", "server", "run", "broker"},
		Short:      "Run a broker",
		Long: "Run a broker. By default it listens on 127.0.0.1:9092 and stores its data in ./millrace-data.\n\n" +
			"The broker advertises the address by which each client connected. Behind NAT or a container's port mapping, set the " +
			"public address with --advertise.\n\n" +
			"Three or five brokers form a cluster when each is started, in any order, with its own --node-id and the same --peers. " +
			"Each then needs a routable client address, from --advertise or --listen. Anyone who can reach the peer addresses could " +
			"join, so a cluster that spans machines needs a shared --secret-file or peer certificates. --nodes 3 runs a whole " +
			"cluster in this process, for evaluation.\n\n" +
			"--join HOST:PORT adds a new broker to a running cluster or a single broker; HOST:PORT is the client address of any " +
			"member. The cluster assigns the ID, and the same command restarts the broker later. It waits until that member responds.\n\n" +
			"Once a cluster exists, give every broker --cluster-id, or --pin-file from the start. A broker whose volume is not mounted then refuses to start, instead " +
			"of creating a second cluster. See docs/identity.md.\n\n" +
			"Broker configs use Kafka's names. In order of precedence they come from --override NAME=VALUE, the environment " +
			"(MILLRACE_LOG_RETENTION_MS is log.retention.ms; MILLRACE_LISTEN is --listen), KAFKA_ variables with --kafka-env, and the properties " +
			"file of --config. --print-config shows the result. See docs/configuration.md and docs/deploy/containers.md.\n\n" +
			"--faults runs a cluster for testing applications, in which `millrace fault` kills brokers and injects errors. See " +
			"docs/testing/faults.md.",
		Example: "  millrace start\n" +
			"  millrace secure init && millrace start --secure\n" +
			"  millrace start --nodes 3\n" +
			"  millrace start --faults --nodes 3\n" +
			"  millrace start --join 127.0.0.1:9092 --data second\n" +
			"  millrace start --node-id 1 \\\n" +
			"      --peers 1@10.0.0.1:9192,2@10.0.0.2:9192,3@10.0.0.3:9192 \\\n" +
			"      --listen 10.0.0.1:9092 --secret-file secret --data /var/lib/millrace",
		Args:        o.arguments,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := o.read(c.Flags(), os.Environ()); err != nil {
				return cli.Usage(c, err)
			}
			if o.printConfig {
				return printConfig(s, o, c.Flags())
			}
			if o.faults.on {
				return startFaults(c.Context(), s, o)
			}
			return start(c.Context(), s, o)
		},
	}
	o.addFlags(c.Flags())
	return c
}

// read completes the parsed flags with the environment.
func (o *options) read(flags *pflag.FlagSet, variables []string) error {
	if err := o.readEnvironment(flags, variables); err != nil {
		return err
	}
	o.httpGiven, o.listenGiven, o.dataGiven = flags.Changed("http"), flags.Changed("listen"), flags.Changed("data")
	o.clusterIDGiven = flags.Changed("cluster-id")
	if !flags.Changed("node-id") {
		o.nodeID = -1
	}
	return o.checkFaultFlags(flags)
}

const (
	defaultData = "millrace-data"
	defaultHTTP = "127.0.0.1:9644"
)

func (o *options) addFlags(f *pflag.FlagSet) {
	f.StringVar(&o.data, "data", defaultData, "data directory; created if missing")
	f.BoolVar(&o.migrate, "migrate", false,
		"migrate a data directory whose feature level is too old for this release; stop all brokers first, and see docs/upgrading.md")
	f.StringVar(&o.walDir, "wal-dir", "", "`DIRECTORY` of the write-ahead log, for a volume of its own; the config wal.dir (default: DATA/wal)")
	f.StringVar(&o.listen, "listen", "127.0.0.1:9092", "HOST:PORT to serve Kafka clients on; port 0 chooses a free one")
	f.StringVar(&o.advertise, "advertise", "", "HOST:PORT to advertise to clients (default: the address they connected to; in a cluster: --listen)")
	f.StringVar(&o.http, "http", defaultHTTP, "HOST:PORT for /metrics, /healthz, /readyz, the HTTP APIs and the console; empty for none")
	o.addAPIFlags(f)
	f.BoolVar(&o.httpOpen, "http-open", false, "serve metrics without authentication even though Kafka clients must authenticate")
	f.BoolVar(&o.pprof, "pprof", false, "serve Go profiles at /debug/pprof/ on the HTTP address")
	f.BoolVar(&o.skipCorrupt, "past-damage", false, "let coordinators skip corrupt records that no replica has intact; some groups and transactions may revert to an older state")
	f.StringVar(&o.config, "config", "", "properties file with broker configs under Kafka's names")
	f.StringVar(&o.secure, "secure", "", "require TLS and SASL, using the files that `millrace secure init` created in this DIR")
	f.Lookup("secure").NoOptDefVal = securecmd.DefaultDir
	f.StringArrayVar(&o.overrides, "override", nil, "a broker config, as `NAME=VALUE`; may be repeated")
	f.BoolVar(&o.container, "container", false, "use the defaults of the image: listen on all addresses, keep the data on the volume, read a mounted server.properties, and --kafka-env")
	f.BoolVar(&o.kafkaEnv, "kafka-env", false, "read the KAFKA_ variables of the Apache, Confluent and Bitnami images")
	f.BoolVar(&o.printConfig, "print-config", false, "print each effective setting with its source, and those that are not used; start nothing")
	f.StringVar(&o.topics, "create-topics", "", "`TOPICS` to create if they are missing, comma separated: a NAME, or NAME:PARTITIONS, to which :REPLICAS and :CLEANUP.POLICY may be added")
	f.StringVar(&o.apply, "apply", "", "apply this YAML `FILE` or directory before the broker is ready, unless its content is in force or outdated; see docs/apply.md")
	f.StringVar(&o.logLevel, "log-level", "warn", "minimum log level: debug, info, warn or error")
	f.StringVar(&o.audit, "audit", "", "append an audit log to this FILE, as JSON lines: changes to topics, configs, users and ACLs, and denied requests")
	f.IntVar(&o.nodeID, "node-id", 1, "ID of this broker; a data directory keeps the ID that it was created with")
	f.StringSliceVar(&o.peers, "peers", nil, "all brokers of the cluster as `ID@HOST:PORT`, comma separated, by their peer addresses")
	f.StringVar(&o.join, "join", "", "client HOST:PORT of any broker in the cluster to join")
	f.StringVar(&o.clusterID, "cluster-id", "", "pin the broker to the existing cluster with this `ID`: it never creates a cluster, and joins no other")
	f.StringVar(&o.pinFile, "pin-file", "", "keep the cluster's ID in this `FILE` outside the data volume, and pin an empty data directory to it")
	f.StringVar(&o.peerListen, "peer-listen", "", "HOST:PORT to listen on for other brokers (default: this broker's entry in --peers, or a free port)")
	f.StringVar(&o.peerAdvertise, "peer-advertise", "", "HOST:PORT at which the other brokers reach --peer-listen, behind a port mapping or NAT")
	f.StringVar(&o.secretFile, "secret-file", "", "file with the secret that the brokers of the cluster share")
	f.StringVar(&o.certificates.Certificate, "peer-certificate", "", "PEM certificate that identifies this broker to its peers as node-ID; enables mTLS between brokers")
	f.StringVar(&o.certificates.Key, "peer-key", "", "PEM file with the key of --peer-certificate")
	f.StringVar(&o.certificates.Authority, "peer-authority", "", "PEM file with the CA certificates for peer certificates")
	o.transition.register(f)
	o.faults.register(f)
	f.StringVar(&o.diskDelay, diskDelayFlag, "", "for millrace chaos: delay disk operations by the duration in this file")
	f.Lookup(diskDelayFlag).Hidden = true
	f.StringVar(&o.rack, "rack", "", "rack of this broker: replicas are spread across racks, and consumers may fetch from their own")
	f.StringVar(&o.machine, "machine", "", "machine name, if several brokers share one (such as one per disk): replicas are spread across machines")
	f.IntVar(&o.nodes, "nodes", 1, "run this many brokers in this process (1, 3 or 5), on consecutive ports, in DATA/1, DATA/2, ...")
}

func start(ctx context.Context, s *cli.Session, o options) error {
	// Buffers are large, few and pooled; the heap is small beside them. Collecting at twice the small heap would run the
	// collector all the time under load.
	debug.SetGCPercent(200)
	log, drain, err := logger(s, o.logLevel)
	if err != nil {
		return err
	}
	defer drain()
	setups, err := o.setups()
	if err != nil {
		return err
	}
	warnUnused(setups[0].set, log)
	limitMemory(machine.MemoryLimit(), setups, log)
	if o.join != "" {
		setups[0].join = peerFinder(ctx, s, o.join, log)
		if !o.listenGiven {
			setups[0].after = o.join
		}
	}
	if o.audit != "" {
		write, err := auditTo(o.audit, log)
		if err != nil {
			return err
		}
		for i := range setups {
			setups[i].audit = write
		}
	}
	started, err := startNodes(ctx, s, setups, log)
	if err != nil {
		return err
	}
	if started == nil {
		return nil // interrupted during startup
	}
	watching, stop := context.WithCancel(ctx)
	defer stop()
	for _, n := range started {
		warnUnlistedUsers(node.Newest(n.broker.Node()), n.derived, log)
		recordPin(n, log)
		announce(s, n)
		go watchIdentity(watching, n, log)
	}
	return serve(ctx, s, started)
}

// serve waits for a signal or a failed node, and stops the nodes on a signal.
func serve(ctx context.Context, s *cli.Session, nodes []*startedNode) error {
	release := make(chan struct{})
	failed := make(chan error, len(nodes))
	adapted := make(chan struct{})
	go func() {
		defer close(adapted)
		adaptProcessors(release)
	}()
	for _, n := range nodes {
		go releaseIdleMemory(n.buffers, release)
		go func() {
			err := n.broker.Wait()
			if err != nil && len(nodes) > 1 {
				err = fmt.Errorf("node %d: %w", n.id, err)
			}
			failed <- err
		}()
	}
	select {
	case <-ctx.Done():
	case err := <-failed:
		return explainStop(err)
	}
	s.Note("stopping: finishing in-flight requests, writing a checkpoint")
	close(release)
	<-adapted
	if err := stopNodes(nodes); err != nil { // any other error would be reported as the interruption
		return &cli.Failure{Exit: cli.ExitFailed, Message: err.Error(), Hint: "check the disk; the next start recovers from the write-ahead log"}
	}
	return nil
}

// logger returns the log of the brokers, and a function that waits for its lines before the process exits.
func logger(s *cli.Session, level string) (log *slog.Logger, drain func(), _ error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(level)); err != nil {
		err = fmt.Errorf("--log-level %s: not one of debug, info, warn, error", level)
		return nil, nil, cli.UsageError{Err: err, Command: "millrace start"}
	}
	o, w := &slog.HandlerOptions{Level: l}, &logWriter{out: s.Err}
	log = slog.New(slog.NewTextHandler(w, o))
	if s.JSON {
		log = slog.New(slog.NewJSONHandler(w, o))
	}
	w.reportDropped = func(lines int) { log.Warn("dropped log lines while the log was blocked", "lines", lines) }
	return log, w.drain, nil
}

// releaseIdleMemory gives the memory of the buffer pool back to the system when the broker has been idle for a while.
func releaseIdleMemory(buffers *host.Pool, stop <-chan struct{}) {
	tick := time.NewTicker(10 * time.Second)
	defer tick.Stop()
	var last int64
	released := true
	for {
		select {
		case <-stop:
			return
		case <-tick.C:
		}
		handed := buffers.Handed()
		quiet := handed-last < 100
		last = handed
		if quiet && !released {
			buffers.Trim()
			debug.FreeOSMemory()
		}
		released = quiet
	}
}
