package routing

import (
	"errors"
	"fmt"
	"time"

	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/buckets"
	"millrace/node/internal/core"
	"millrace/node/relay"
	"millrace/node/store"
)

// Peer call numbers.
const (
	callVerify = store.FirstCall + 90 // a reference to a probe object; the response is empty
)

var (
	errNoBucket = errors.New("neither " + config.RouteURL + " nor " + config.RemoteURL + " is set")
	errReadOnly = errors.New(config.RemoteReadOnly + " is set")
	errStarting = errors.New("the broker is starting")
)

// Service owns the broker's relay.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker  *core.Broker
	buckets *buckets.Service
	// started is set once the broker's store may be used.
	started *host.Future[struct{}]
}

// New returns the feature for a broker. It must be listed after that of stores.
func New(b *core.Broker, stores *buckets.Service) *Service {
	s := &Service{broker: b, buckets: stores}
	stores.RouteInUse = func() bool {
		image := b.Store.Catalog()
		return hasRoutedShard(image) || image.DefaultRoute() != catalog.RouteLink
	}
	s.Feature = core.Feature{
		Name:      "routing",
		PeerCalls: []core.PeerCall{{Number: callVerify, Serve: s.serveVerify}},
		Init:      s.init, Start: s.start, Drain: s.drain, Stop: s.stop, Metrics: s.metrics,
		OwnProblems: s.ownProblems,
	}
	return s
}

func (s *Service) init() error {
	b, static := s.broker, config.Layers{Static: s.broker.Static}
	bucket := b.Config.RouteBucket
	if (bucket == nil) != (static.String(config.RouteURL) == "") {
		return fmt.Errorf("%w: %s and its bucket in Config must be set together", core.ErrConfig, config.RouteURL)
	}
	if bucket == nil {
		bucket = b.Config.Bucket
	}
	if bucket == nil {
		return nil
	}
	s.started = host.NewFuture[struct{}](b.Host.Tasks)
	options := b.RelayOptions()
	options.Bucket, options.Allowed, options.Ask = bucket, s.allowed(s.buckets.ReadOnly()), s.ask
	h := b.Host
	h.Clock = relayClock{h.Clock, b}
	b.Relay = relay.New(h, options)
	return nil
}

// relayClock is the clock of store.Set.AgreedHost for the relay, which is created before the store.
type relayClock struct {
	host.Clock
	broker *core.Broker
}

func (c relayClock) Wall() time.Time { return c.broker.Store.AgreedWall() }

// allowed returns relay.Options.Allowed. The bucket of tiered storage is used only while the cluster owns it.
func (s *Service) allowed(readOnly bool) func() error {
	return func() error {
		_, started := s.started.Try()
		switch {
		case readOnly:
			return errReadOnly
		case !started:
			return errStarting
		case s.broker.Config.RouteBucket == nil:
			return s.buckets.Tier.Status().Err
		}
		return nil
	}
}

func (s *Service) start() {
	b := s.broker
	if b.Relay == nil {
		return
	}
	s.started.Set(struct{}{})
	inUse := b.Config.RouteBucket != nil || hasRoutedShard(b.Store.Catalog())
	if inUse && !s.buckets.ReadOnly() {
		b.Relay.Sweep() // for what the broker has left at its last stop
	}
}

func hasRoutedShard(image *catalog.Image) bool {
	for _, s := range image.Shards.All {
		if s.Route != catalog.RouteLink && s.Partitions > 0 {
			return true
		}
	}
	return false
}

func (s *Service) drain(host.Instant) {
	b := s.broker
	if b.Relay != nil {
		b.Relay.Stop()
	}
	if b.Config.RouteBucket != nil {
		b.Config.RouteBucket.Close()
	}
}

func (s *Service) stop() {
	if r := s.broker.Relay; r != nil {
		r.Wait()
	}
}

func (s *Service) ask(node int32, reference []byte, deadline host.Instant) error {
	response, err := s.broker.Store.Links().Call(node, callVerify, reference, deadline)
	if err == nil {
		response.Release()
	}
	return err
}

func (s *Service) serveVerify(_ host.Instant, reference []byte) ([]byte, error) {
	if s.broker.Relay == nil {
		return nil, errNoBucket
	}
	return nil, s.broker.Relay.Verify(reference)
}
