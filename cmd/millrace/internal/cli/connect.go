package cli

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/system/oserror"
)

// ConnectTimeout is how long a command waits for a broker to listen and respond.
const ConnectTimeout = 5 * time.Second

// ConnectGrace lengthens the first wait for a broker, unless --timeout is below its default. Only tests set it: on a busy machine a
// broker can take longer than ConnectTimeout to start or respond.
var ConnectGrace time.Duration

// responseTimeout is the client library's default timeout for one response.
const responseTimeout = 10 * time.Second

// ConnectLimit is ConnectTimeout, or --timeout if that is shorter, but at least one second. LookupTime is added.
func (s *Session) ConnectLimit() time.Duration {
	if s.Timeout <= 0 {
		return ConnectTimeout + s.LookupTime
	}
	return min(ConnectTimeout, max(s.Timeout, time.Second)) + s.LookupTime
}

// OptionalTimeout limits an optional request, so that it adds little to a short --timeout.
func (s *Session) OptionalTimeout() time.Duration {
	return min(ConnectTimeout, max(s.Timeout/4, time.Second))
}

// Connect returns a client after checking that a broker responds, so that a wrong address fails early instead of being retried.
func (s *Session) Connect(ctx context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
	c, err := s.newClient(opts...)
	if err != nil {
		return nil, err
	}
	s.connected, s.noQuorum = false, false
	if err := s.AwaitBroker(ctx, func(ctx context.Context) error { return ping(ctx, c, s.Brokers) }); err != nil {
		c.Close()
		return nil, err
	}
	s.connected = true
	return c, nil
}

// newClient returns a client that connects with its first request.
func (s *Session) newClient(opts ...kgo.Opt) (*kgo.Client, error) {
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
	return c, nil
}

// retryInterval is the pause between attempts to reach a broker that is starting.
const retryInterval = 50 * time.Millisecond

// AwaitBroker calls connect, and repeats it while the connection is refused: the previous line of a script may have started the
// broker in the background. All attempts together are limited to ConnectLimit.
func (s *Session) AwaitBroker(ctx context.Context, connect func(context.Context) error) error {
	limit := s.ConnectLimit()
	isHurried := s.Timeout > 0 && s.Timeout < defaultTimeout
	if !isHurried && !s.NoWait {
		limit += ConnectGrace
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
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
func refused(err error) bool { return oserror.Is(err, syscall.ECONNREFUSED) }

// Do connects, asks for a confirmation if [Session.Destroys] applies, and calls fn with an admin client and a context limited
// by --timeout.
func (s *Session) Do(ctx context.Context, fn func(context.Context, admin.Client) error) error {
	c, err := s.Connect(ctx, kgo.RetryTimeout(s.Timeout), kgo.RetryBackoffFn(retryBackoff), kgo.RequestRetries(retries))
	if err != nil {
		return err
	}
	defer c.Close()
	k := admin.NewClient(c, s.Timeout)
	s.showPreview(ctx, k)
	if s.question != "" && s.warn != nil {
		s.warn(ctx, k)
	}
	if err := s.confirm(ctx); err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	err = k.ExplainLevel(limited, fn(limited, k))
	s.noQuorum = ctx.Err() == nil && (Unreachable(err) || errors.Is(err, context.DeadlineExceeded)) && k.LacksQuorum(ctx)
	return err
}

// retries is how often a request is repeated, unless --timeout ends that first.
const retries = 30

// retryBackoff starts short. Without a quorum dead brokers stay in the metadata, and a request for any broker tries them in turn.
func retryBackoff(failures int) time.Duration {
	return min(5*time.Millisecond<<min(failures, 9), 2500*time.Millisecond)
}
