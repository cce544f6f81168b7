package startapply

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/client/apply"
	"millrace/internal/server/web/bridge"
	"millrace/internal/system/ctxtime"
	"millrace/node"
	"millrace/node/access"
)

const (
	// startLimit is the longest time for which files delay a broker's readiness.
	startLimit = time.Minute
	// secretsWait is how long readiness waits for changed secrets, which is enough for those of a few users.
	secretsWait         = 10 * time.Second
	startRequestTimeout = 20 * time.Second
	// startAttempts covers a refusal that is due to another broker, which is starting or is applying the same files.
	startAttempts = 4
	startPause    = time.Second
	startClientID = "millrace-apply"
	// repairInterval is how often a broker that has failed or skipped its files looks at what has become of that.
	repairInterval = 5 * time.Second
)

// Startup is the work of `millrace start --apply`.
type Startup struct {
	path      string
	spec      *apply.Spec
	principal string
}

// NewStartup reads the files at a path for a broker with the given properties. With an authorizer they are applied with the
// permissions of the first super user.
func NewStartup(path string, properties map[string]string) (*Startup, error) {
	if path == "-" {
		return nil, errors.New("a broker reads no file from standard input")
	}
	spec, err := apply.Load([]string{path}, nil)
	if err != nil {
		return nil, err
	}
	if strings.TrimSpace(properties["authorizer.class.name"]) == "" {
		return &Startup{path, spec, access.Anonymous}, nil
	}
	for user := range strings.SplitSeq(properties["super.users"], ";") {
		if user = strings.TrimSpace(user); strings.HasPrefix(user, "User:") {
			return &Startup{path, spec, user}, nil
		}
	}
	return nil, errors.New("with an authorizer, super.users must name a user, whose permissions the files are applied with")
}

// Background is the work of a Startup that continues after the broker is ready.
type Background struct {
	cancel context.CancelFunc
	// done covers the files, and watching the updates of the health warnings.
	done, watching sync.WaitGroup
}

// Stop ends the work. It must be called before the broker stops, and accepts nil.
func (b *Background) Stop() {
	if b != nil {
		b.cancel()
		b.Wait()
		b.watching.Wait()
	}
}

// Wait returns when the files have been applied and compared, or that has failed.
func (b *Background) Wait() { b.done.Wait() }

// Run applies each file, and each file's set of secrets, unless it is in force or outdated: a stale broker must not bring back a
// revoked ACL or password. A failure is logged and shown in the cluster's health, because a file must not keep a cluster from
// serving its clients. Hashing secrets and comparing the other files continue after it returns.
func (st *Startup) Run(ctx context.Context, b *node.Broker, log *slog.Logger) *Background {
	for _, skipped := range st.spec.Skipped {
		log.Warn("--apply skips an entry of its directory", "path", skipped.Path, "reason", skipped.Reason)
	}
	pool := bridge.NewPool(b)
	cluster, err := st.connect(b, pool)
	if err != nil {
		pool.Close()
		st.reportFailure(ctx, b, log, err)
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	applied := &apply.Spec{}
	failed := st.reportFailure(ctx, b, log, retryAtStart(limited, func() error {
		admitted, err := Admit(limited, log, cluster, st.spec, nodeOf(b))
		if err != nil {
			return err
		}
		applied = admitted.Applied
		return ApplyDue(limited, log, cluster, admitted.Due)
	}))

	later, stop := context.WithCancel(context.WithoutCancel(ctx)) // ctx ends with the start
	background := &Background{cancel: stop}
	waiting, stopWaiting := context.WithTimeout(limited, secretsWait)
	background.done.Go(func() {
		err := retryAtStart(later, func() error { return ApplySecrets(later, log, cluster, st.spec) })
		secretsFailed := st.reportFailure(later, b, log, err)
		settled := st.reportUndeclared(later, b, cluster)
		stopWaiting()
		compareApplied(later, log, cluster, applied)
		background.watching.Go(func() {
			defer pool.Close()
			defer cluster.Admin.Kafka.Close()
			repaired := !failed && !secretsFailed
			for !(repaired && settled) && ctxtime.Sleep(later, repairInterval) == nil {
				repaired = repaired || st.reportRepair(later, b, cluster)
				settled = settled || st.reportUndeclared(later, b, cluster)
			}
		})
	})
	<-waiting.Done()
	return background
}

func (st *Startup) connect(b *node.Broker, pool *bridge.Pool) (*apply.Cluster, error) {
	// Its own name tells it from the super user in the audit log, and from an unauthenticated client on the other brokers.
	who := &access.Who{Principals: []string{"User:" + startClientID, st.principal}, Host: "127.0.0.1"}
	client, err := pool.New(who, kgo.ClientID(startClientID))
	if err != nil {
		return nil, err
	}
	audit := func(to access.Operation, on access.Resource, name, change string) {
		b.Gateway().AuditChange(who, startClientID, to, on, name, change)
	}
	// The caller uses no password, so a new one for the super user cannot lock it out.
	caller := apply.Caller{Principal: st.principal, SuperUser: true, HasPassword: func(string) bool { return true }}
	return &apply.Cluster{
		Admin: admin.NewClient(client, startRequestTimeout), Caller: caller, Timeout: startRequestTimeout,
		Registry:    localRegistry{bridge.NewRegistry(func() *node.Broker { return b }, false), audit},
		HashWorkers: 1, // the other processors serve clients
	}, nil
}

func nodeOf(b *node.Broker) apply.Node {
	return apply.Node{ID: b.NodeID(), Directory: b.Gateway().DirectoryID()}
}

// reportRepair ends the health warning and returns true if the files have been applied. It reads them again, since the
// repair may be a correction of them.
func (st *Startup) reportRepair(ctx context.Context, b *node.Broker, cluster *apply.Cluster) bool {
	spec, err := apply.Load([]string{st.path}, nil)
	if err != nil {
		spec = st.spec
	}
	complete, _ := cluster.AppliedCompletely(ctx, spec, nodeOf(b)) // the warning stays after an error
	if complete {
		b.Gateway().ReportApplyFailure("")
	}
	return complete
}

// reportUndeclared shows in the cluster's health what skipped files have left in force. It returns true if that needs no update.
func (st *Startup) reportUndeclared(ctx context.Context, b *node.Broker, cluster *apply.Cluster) bool {
	all, settled, err := cluster.Undeclared(ctx, st.spec, nodeOf(b))
	if err != nil { // the last report stays
		return false
	}
	b.Gateway().ReportUndeclared(all)
	return settled
}

// reportFailure logs an error, and shows it in the cluster's health. It returns false if there is none to report.
func (st *Startup) reportFailure(ctx context.Context, b *node.Broker, log *slog.Logger, err error) bool {
	if err == nil || ctx.Err() != nil {
		return false
	}
	hint := "run `millrace apply` with these files"
	if explained, ok := errors.AsType[*admin.Error](err); ok && explained.Hint != "" {
		hint = explained.Hint
	}
	log.Error("the files of --apply were not applied completely; the broker becomes ready anyway", "files", st.spec.Files(), "error", err, "hint", hint)
	b.Gateway().ReportApplyFailure(err.Error())
	return true
}

func retryAtStart(ctx context.Context, do func() error) error {
	for attempt := 1; ; attempt++ {
		err := do()
		if err == nil || attempt == startAttempts || ctxtime.Sleep(ctx, startPause) != nil {
			return err
		}
	}
}

// Admit is Cluster.Admit, and warns of outdated secrets.
func Admit(ctx context.Context, log *slog.Logger, cluster *apply.Cluster, spec *apply.Spec, n apply.Node) (*apply.Admission, error) {
	admitted, err := cluster.Admit(ctx, spec, n)
	if err == nil && len(admitted.OutdatedSecrets) > 0 {
		log.Warn("these credentials were applied before, and are not applied again; the cluster's stay in force",
			"files", admitted.OutdatedSecrets, "hint", "update the secrets, or go back with `millrace user password` or `millrace apply`")
	}
	return admitted, err
}

// ApplyDue applies the files that Admit has found due, without their secrets.
func ApplyDue(ctx context.Context, log *slog.Logger, cluster *apply.Cluster, due *apply.Spec) error {
	if len(due.Files()) == 0 {
		return nil
	}
	plan, err := cluster.Plan(ctx, due, apply.Options{DeferSecrets: true, AtStart: true})
	if err != nil {
		return err
	}
	if err := cluster.Apply(ctx, plan); err != nil {
		return err
	}
	log.Info("applied the files of --apply", "files", due.Files(), "changes", len(plan.Changes))
	logLeftAlone(log, plan.LeftAlone)
	logRemaining(log, plan)
	return nil
}

// ApplySecrets sets the secrets that Admit and ApplyDue have left for later.
func ApplySecrets(ctx context.Context, log *slog.Logger, cluster *apply.Cluster, spec *apply.Spec) error {
	leftAlone, err := cluster.ApplySecrets(ctx, spec)
	logLeftAlone(log, leftAlone)
	return err
}

func logLeftAlone(log *slog.Logger, users []string) {
	if len(users) > 0 {
		log.Warn("these users were changed by other means, and stay so until their declared passwords change",
			"differing", strings.Join(users, ", "), "hint", "update the secrets, or go back with `millrace apply`")
	}
}

func compareApplied(ctx context.Context, log *slog.Logger, cluster *apply.Cluster, applied *apply.Spec) {
	if len(applied.Files()) == 0 {
		return
	}
	const skipped = "the files of --apply were applied before, and are not applied again; `millrace apply` does that"
	plan, err := cluster.Plan(ctx, applied, apply.Options{DryRun: true})
	switch {
	case ctx.Err() != nil:
		return
	case err != nil:
		log.Warn(skipped, "files", applied.Files(), "error", err)
		return
	case len(plan.Changes) > 0:
		log.Warn(skipped, "files", applied.Files(), "differences", len(plan.Changes), "first", plan.Changes[0].Line())
	}
	logRemaining(log, plan)
}

func logRemaining(log *slog.Logger, plan *apply.Plan) {
	const maxNamed = 20
	var names []string
	for _, kept := range plan.Remaining() {
		names = append(names, kept.ID.String())
	}
	if len(names) > 0 {
		log.Warn("the cluster keeps what the files of --apply no longer declare", "count", len(names), "items", strings.Join(names[:min(len(names), maxNamed)], "; "),
			"hint", "run `millrace apply` with --prune or --release")
	}
	for _, superseded := range plan.Superseded {
		log.Warn("a subject has a later version than the files of --apply", "detail", superseded.String())
	}
}
