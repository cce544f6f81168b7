package cli

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/admin"
)

// ConnectTimeout is how long a command waits for a broker to listen and respond.
const ConnectTimeout = 5 * time.Second

// responseTimeout is the client library's default timeout for one response.
const responseTimeout = 10 * time.Second

// ConnectLimit is ConnectTimeout, or --timeout if that is shorter, but at least one second.
func (s *Session) ConnectLimit() time.Duration {
	if s.Timeout <= 0 {
		return ConnectTimeout
	}
	return min(ConnectTimeout, max(s.Timeout, time.Second))
}

// OptionalTimeout limits an optional request, so that it adds little to a short --timeout.
func (s *Session) OptionalTimeout() time.Duration {
	return min(ConnectTimeout, max(s.Timeout/4, time.Second))
}

// Connect returns a client after checking that a broker responds, so that a wrong address fails early instead of being retried.
func (s *Session) Connect(ctx context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
	if err := s.Connection.Resolve(); err != nil {
		return nil, err
	}
	all := append([]kgo.Opt{
		kgo.SeedBrokers(s.Brokers...),
		kgo.ClientID("millrace"),
		kgo.SoftwareNameAndVersion("millrace", "1"),
		kgo.MetadataMinAge(50 * time.Millisecond),
	}, s.Config.Options(s.ConnectLimit())...)
	if s.Config.TLS == nil {
		all = append(all, kgo.DialTimeout(s.ConnectLimit()))
	}
	if s.Timeout > 0 && s.Timeout < responseTimeout { // the first request on a connection ignores its context
		all = append(all, kgo.RequestTimeoutOverhead(max(s.Timeout, time.Second)))
	}
	all = append(all, opts...)
	c, err := kgo.NewClient(all...)
	if err != nil {
		return nil, UsageError{err, "millrace"}
	}
	if err := s.AwaitBroker(ctx, c.Ping); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// retryInterval is the pause between attempts to reach a broker that is starting.
const retryInterval = 50 * time.Millisecond

// AwaitBroker calls connect, and repeats it while the connection is refused: the previous line of a script may have started the
// broker in the background. All attempts together are limited to ConnectLimit.
func (s *Session) AwaitBroker(ctx context.Context, connect func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, s.ConnectLimit())
	defer cancel()
	err := connect(ctx)
	if s.NoWait {
		return err
	}
	s.NoWait = true
	for began, noted := time.Now(), false; refused(err); {
		if !noted && time.Since(began) > time.Second && IsTerminal(s.Err) {
			noted = true
			s.Note("waiting for a broker at %s", strings.Join(s.Brokers, ","))
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(retryInterval):
		}
		next := connect(ctx)
		if deadline, _ := ctx.Deadline(); next != nil && !time.Now().Before(deadline) {
			return err // the refusal says more than the timeout that cut off the last attempt
		}
		err = next
	}
	return err
}

// refused reports whether err means that nothing listens at an address.
func refused(err error) bool {
	const wsaeconnrefused = syscall.Errno(10061) // on Windows, which does not map it to ECONNREFUSED
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, wsaeconnrefused)
}

// Do connects, and calls fn with an admin client and a context limited by --timeout.
func (s *Session) Do(ctx context.Context, fn func(context.Context, admin.Client) error) error {
	c, err := s.Connect(ctx, kgo.RetryTimeout(s.Timeout))
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	k := admin.NewClient(c, s.Timeout)
	return k.ExplainLevel(ctx, fn(ctx, k))
}
