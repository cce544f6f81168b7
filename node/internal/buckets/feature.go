package buckets

import (
	"errors"
	"fmt"
	"time"

	"millrace/internal/base/tasks"
	"millrace/internal/storage/retrying"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/partition/remote"
)

// ErrNoStore is the error of every request to a broker without an object store.
var ErrNoStore = errors.New("remote storage is off: start the brokers with --override remote.storage.url=s3://BUCKET/PREFIX (or gs://, az://, file://)")

// Service has the buckets of a broker.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature
	// Tier is the bucket of remote.storage.url, or nil. Backup is that of backup.storage.url, or else Tier.
	Tier, Backup *Bucket
	// All are the distinct buckets.
	All []*Bucket
	// Route sends the requests of TestRoute. It is nil without replication.route.url.
	Route *retrying.Bucket
	// Tasks stops when the buckets are closed. It is nil without a bucket.
	Tasks *tasks.Group
	// ReadPins returns what the backups in a bucket need. The backup feature sets it.
	ReadPins func(*Bucket) (*Pins, error)
	// DroppedBackups returns the decisions for Backups.Dropped. The backup feature sets it.
	DroppedBackups func(*Bucket) ([]Decision, error)
	// RouteInUse reports whether the cluster replicates through a bucket, or does so by default. The routing feature sets it.
	RouteInUse func() bool

	broker  *core.Broker
	started host.Instant
	// limits are those of uploads and downloads, in bytes per second.
	limits *host.Snapshot[[2]int64]
	// lock guards nextWarning, which limits the log lines about failed requests.
	lock        tasks.Lock
	nextWarning host.Instant
}

// Bucket is one object store of a cluster.
type Bucket struct {
	Client *remote.Client
	// URL is the value of the broker config Config.
	URL, Config string

	service *Service
	broker  *core.Broker
	store   host.Bucket
	// documents is the prefix of the bucket's keys in the cluster metadata.
	documents string
	status    *host.Snapshot[Status]
	// stuck is why the last deletions have failed. It points to nil after a success.
	stuck *host.Snapshot[error]
	// written is a decision of this broker that no listing has shown yet, or nil.
	written *host.Snapshot[writtenDecision]
	// invalidCredentials is what is wrong with the store's credentials file. It points to nil if nothing is.
	invalidCredentials *host.Snapshot[error]
	// beating serializes the heartbeats of this broker.
	beating tasks.Lock
	// silent is true until awaitEndOfSilence has succeeded.
	silent *host.Snapshot[bool]
}

// Status says whether this broker can write to a bucket, and since when that is so.
type Status struct {
	Err   error
	Since time.Time
}

// New returns the feature for a broker.
func New(b *core.Broker) *Service {
	s := &Service{broker: b}
	s.Feature = core.Feature{
		Name: "buckets", PeerCalls: []core.PeerCall{
			s.asideCall().PeerCall(), s.mayListCall().PeerCall(),
		},
		Init: s.init, Start: s.start, Drain: s.drain, Stop: s.stop, Metrics: s.metrics,
		Problems: s.problems, OwnProblems: s.ownProblems,
	}
	return s
}

func (s *Service) init() (err error) {
	b := s.broker
	if s.Tier, err = s.open(config.RemoteURL, "remote/", b.Config.Bucket); err != nil {
		return err
	}
	if s.Backup, err = s.open(config.BackupURL, "backup/", b.Config.BackupBucket); err != nil {
		return err
	}
	if store := b.Config.RouteBucket; store != nil {
		s.Route = retrying.New(b.Host, temporaryUploads{store}, retrying.Options{ReadOnly: s.ReadOnly()})
	}
	if s.Backup == nil {
		s.Backup = s.Tier
	}
	if s.Backup != nil {
		s.Tasks, s.lock = s.Backup.Client.Tasks, tasks.NewLock(b.Host.Tasks)
		s.started = b.Host.Clock.Now()
		s.limits = host.NewSnapshot(b.Host.Tasks, &[2]int64{})
	}
	return nil
}

func (s *Service) open(name, documents string, store host.Bucket) (*Bucket, error) {
	b, url := s.broker, s.static().String(name)
	if (store == nil) != (url == "") {
		return nil, fmt.Errorf("%w: %s and its bucket in Config must be set together", core.ErrConfig, name)
	}
	if store == nil {
		return nil, nil
	}
	t := b.Host.Tasks
	k := &Bucket{URL: url, Config: name, service: s, broker: b, store: store, documents: documents, beating: tasks.NewLock(t),
		status: host.NewSnapshot(t, &Status{Err: errUnchecked}), stuck: host.NewSnapshot(t, new(error))}
	k.silent = host.NewSnapshot(t, new(true))
	k.written, k.invalidCredentials = host.NewSnapshot[writtenDecision](t, nil), host.NewSnapshot(t, new(error))
	options := remote.Options{
		BlockBytes: b.Config.RemoteBlockBytes, UploadParts: int((b.Budgets.Uploads + 8<<20 - 1) >> 23),
		UploadRate:   func() int64 { return s.limits.Load()[0] },
		DownloadRate: func() int64 { return s.limits.Load()[1] },
		ReadOnly:     s.ReadOnly(),
	}
	if s.Tier != nil {
		options.SharesLimits = s.Tier.Client
	}
	k.Client = remote.NewClient(b.Host, withStandardOwnership(store), options)
	s.All = append(s.All, k)
	return k, nil
}

func (s *Service) start() {
	if err := s.missingStore(); err != nil {
		s.broker.Host.Log.Error("tiered records are unreadable on this broker", "reason", err)
	}
	if s.Tasks != nil {
		s.Tasks.Go("buckets.limits", s.followLimits)
	}
	for _, k := range s.All {
		s.Tasks.Go("buckets.ownership", k.watchClaim)
		s.Tasks.Go("buckets.gc", k.collectForever)
	}
}

func (s *Service) followLimits() {
	for pause := time.Duration(0); s.Tasks.Sleep(pause); pause = s.Interval() {
		l := s.broker.Layers(s.broker.Store.Catalog())
		s.limits.Store(&[2]int64{
			l.Int("remote.log.manager.copy.max.bytes.per.second"), l.Int("remote.log.manager.fetch.max.bytes.per.second"),
		})
	}
}

func (s *Service) drain(host.Instant) {
	if s.Route != nil {
		s.Route.Tasks.Stop() // the routing feature closes the store
	}
	for _, k := range s.All {
		k.Client.Close()
	}
}

func (s *Service) stop() {
	if s.Route != nil {
		s.Route.Tasks.Wait()
	}
	for _, k := range s.All {
		k.Client.Tasks.Wait()
	}
	if s.Tier != nil {
		s.broker.RemoteCache.Tidy()
	}
}

func (s *Service) static() config.Layers { return config.Layers{Static: s.broker.Static} }

// requestStats returns the counters that all buckets share, or nil without a bucket.
func (s *Service) requestStats() []retrying.Stats {
	if s.Backup == nil {
		return nil
	}
	return s.Backup.Client.Stats
}

// ReadOnly reports whether the broker is configured never to write to its buckets.
func (s *Service) ReadOnly() bool { return s.static().Bool(config.RemoteReadOnly) }

// Interval is the unit of all periodic work on buckets.
func (s *Service) Interval() time.Duration {
	return s.static().Duration("remote.log.manager.task.interval.ms")
}

// SweepInterval is the time between two comparisons of a bucket with the metadata.
func (s *Service) SweepInterval() time.Duration {
	return s.static().Duration("remote.sweep.interval.ms")
}

// Status returns the result of the last periodic check of the bucket.
func (k *Bucket) Status() *Status { return k.status.Load() }

// Warn logs a failure, at most once a minute. It ignores nil.
func (s *Service) Warn(err error) {
	if err == nil || errors.Is(err, tasks.ErrStopped) {
		return
	}
	s.lock.Do(func() {
		if now := s.broker.Host.Clock.Now(); now >= s.nextWarning {
			s.nextWarning = now.Add(time.Minute)
			s.broker.Host.Log.Warn("a remote storage operation failed; retrying", "reason", err)
		}
	})
}
