package machine

import (
	"bytes"
	"crypto/tls"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// HTTPS returns the TLS configuration of an HTTP server. Its files are checked for changes as clients
// connect.
func HTTPS(o ClientTLS, log *slog.Logger) (*tls.Config, error) {
	// crypto/tls takes the ticket keys from the outer configuration, and fails the handshake if only that has tickets disabled.
	o.noTickets = true
	r := &reloading{log: log}
	if err := r.use(o); err != nil {
		return nil, err
	}
	return &tls.Config{SessionTicketsDisabled: true, MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return r.current(), nil }}, nil
}

// reloading is a configuration of TLS that follows its files.
type reloading struct {
	log *slog.Logger
	// config is what the next client meets. Each is made anew, since sessions that were begun under another one must not go on.
	config  atomic.Pointer[tls.Config]
	expires atomic.Int64 // of the certificate, in seconds since 1970

	looking sync.Mutex // of who looks at the files
	options ClientTLS
	looked  time.Time
	seen    [2][]byte // what was read last, good or not
	ending  complaint
}

// Prepare implements TLSTransport.
func (r *reloading) Prepare(o ClientTLS) (commit func(), err error) {
	content, err := o.contents()
	if err != nil {
		return nil, err
	}
	c, err := o.config(content, time.Now())
	if err != nil {
		return nil, err
	}
	if old := r.config.Load(); old != nil {
		if err := o.checkNames(old.Certificates[0].Leaf, c.Certificates[0].Leaf); err != nil {
			return nil, err
		}
	}
	return func() {
		r.looking.Lock()
		defer r.looking.Unlock()
		r.options, r.seen, r.looked = o, content, time.Now()
		r.publish(c)
	}, nil
}

func (r *reloading) use(o ClientTLS) error {
	commit, err := r.Prepare(o)
	if err == nil {
		commit()
	}
	return err
}

func (r *reloading) publish(c *tls.Config) {
	r.config.Store(c)
	r.expires.Store(c.Certificates[0].Leaf.NotAfter.Unix())
}

// lookEvery is the time between two looks at the files.
const lookEvery = 10 * time.Second

// soon is how long before its end a certificate is complained about.
const soon = 14 * 24 * time.Hour

// load reads the files, and takes them over when they fit together.
func (r *reloading) load() error {
	r.looked = time.Now()
	seen, err := r.options.contents()
	if err != nil || (bytes.Equal(seen[0], r.seen[0]) && bytes.Equal(seen[1], r.seen[1])) {
		return err
	}
	c, err := r.options.config(seen, time.Now())
	if _, retry := errors.AsType[rejectedAuthorities](err); retry {
		return err
	}
	r.seen = seen
	if err == nil {
		r.publish(c)
	}
	return err
}

// current returns the configuration for the next client. The first client after an interval checks the files;
// other clients do not wait for it.
func (r *reloading) current() *tls.Config {
	if r.looking.TryLock() {
		defer r.looking.Unlock()
		if time.Since(r.looked) >= lookEvery {
			before := r.config.Load()
			if err := r.load(); err != nil {
				r.log.Warn("failed to reload TLS certificates; keeping the current ones", "error", err)
			} else if r.config.Load() != before {
				r.log.Info("reloaded TLS certificates")
			}
			if end := time.Unix(r.expires.Load(), 0); time.Until(end) < soon {
				r.ending.say(r.log, time.Hour, "TLS certificate expires soon", "file", r.options.Own.Location, "end", end)
			}
		}
	}
	return r.config.Load()
}

// Expires is when the certificate for clients ends. It looks for a renewed one too, since no client may connect for long.
func (r *reloading) Expires() time.Time {
	r.current()
	return time.Unix(r.expires.Load(), 0)
}

// complaint is a line of the log that comes at most once in a while.
type complaint struct{ last atomic.Int64 }

func (c *complaint) say(log *slog.Logger, every time.Duration, message string, args ...any) {
	now, last := time.Now().UnixNano(), c.last.Load()
	if now-last >= int64(every) && c.last.CompareAndSwap(last, now) {
		log.Warn(message, args...)
	}
}

const complainEvery = 10 * time.Second
