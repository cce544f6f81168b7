package main

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// contactTime is how long a command waits for the first answer of a broker before it says that there is none.
const contactTime = 5 * time.Second

// responseTime is how long the client waits for one response by default.
const responseTime = 10 * time.Second

// contactLimit is contactTime, or a shorter --timeout. A second is left for connecting in any case.
func (s *session) contactLimit() time.Duration {
	if s.timeout <= 0 {
		return contactTime
	}
	return min(contactTime, max(s.timeout, time.Second))
}

// asideTime limits a request that the command can do without, so that it adds little to a short --timeout.
func (s *session) asideTime() time.Duration { return min(contactTime, max(s.timeout/4, time.Second)) }

// client makes a client of the brokers and makes sure that one of them answers, so that a wrong address is told at
// once instead of retried.
func (s *session) client(ctx context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
	if err := s.contact.choose(); err != nil {
		return nil, err
	}
	all := append([]kgo.Opt{
		kgo.SeedBrokers(s.brokers...),
		kgo.ClientID("millrace"),
		kgo.SoftwareNameAndVersion("millrace", "1"),
		kgo.MetadataMinAge(50 * time.Millisecond),
	}, s.login.Options(s.contactLimit())...)
	if s.login.TLS == nil {
		all = append(all, kgo.DialTimeout(s.contactLimit()))
	}
	if s.timeout > 0 && s.timeout < responseTime { // the first request of a connection heeds no context, only this
		all = append(all, kgo.RequestTimeoutOverhead(max(s.timeout, time.Second)))
	}
	all = append(all, opts...)
	c, err := kgo.NewClient(all...)
	if err != nil {
		return nil, usageError{err, "millrace"}
	}
	pctx, cancel := context.WithTimeout(ctx, s.contactLimit())
	defer cancel()
	if err := c.Ping(pctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// ask calls fn with a client and the command's time limit.
func (s *session) ask(ctx context.Context, fn func(context.Context, groupClient) error) error {
	c, err := s.client(ctx, kgo.RetryTimeout(s.timeout))
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	return fn(ctx, newClient(c, s.timeout))
}
