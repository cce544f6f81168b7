package startcmd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/system/ctxtime"
)

const (
	// The pause between attempts to join doubles from firstJoinPause to longestJoinPause.
	firstJoinPause   = 50 * time.Millisecond
	longestJoinPause = time.Second
	// joinReminder is how often the log says that the broker is still waiting.
	joinReminder = 30 * time.Second
)

// joinRetry repeats an attempt to reach the broker of --join while its error is temporary. It has no time limit, because machines
// boot in any order.
type joinRetry struct {
	at      string
	session *cli.Session
	log     *slog.Logger
	// serves reports whether a server answers at the address, with TLS or without.
	serves func(at string) bool
}

func (r joinRetry) run(ctx context.Context, attempt func() error) error {
	var noted time.Time
	served := false
	return ctxtime.Retry{Pause: firstJoinPause, MaxPause: longestJoinPause}.Do(ctx, func() (bool, error) {
		err := attempt()
		// A load balancer without a backend closes the connection, but so does a broker that wants TLS or SASL.
		rejected := served && closedByPeer(err)
		switch {
		case err == nil:
			return true, nil
		case rejected || !temporary(err) || ctx.Err() != nil:
			return true, fmt.Errorf("--join %s: %w", r.at, err)
		}
		switch served = closedByPeer(err) && r.serves(r.at); {
		case served:
		case noted.IsZero():
			noted = time.Now()
			r.session.Note("waiting for a broker at %s: %v", r.at, human.RootCause(err))
		case time.Since(noted) >= joinReminder:
			noted = time.Now()
			r.log.Warn("still waiting for the broker of --join", "address", r.at, "reason", human.RootCause(err))
		}
		return false, fmt.Errorf("--join %s: %w", r.at, err)
	})
}

// temporary reports whether an attempt to join may succeed later without a change to this broker's configuration.
func temporary(err error) bool {
	if network, ok := errors.AsType[*net.OpError](err); ok {
		_, malformed := errors.AsType[*net.AddrError](err)
		return !malformed && !tlsAlert(network)
	}
	return kerr.IsRetriable(err) || closedByPeer(err) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
}

func tlsAlert(err error) bool {
	network, ok := errors.AsType[*net.OpError](err)
	return ok && network.Op == "remote error" // crypto/tls's name for an alert from the peer
}

// closedByPeer reports whether a connection was accepted, and then closed without a response.
func closedByPeer(err error) bool {
	network, ok := errors.AsType[*net.OpError](err)
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || (ok && network.Op == "read" && !network.Timeout())
}

// serves reports whether a server at an address responds to a TLS handshake or to an ApiVersions request.
func serves(at string) bool {
	dialer := &net.Dialer{Timeout: probeTimeout}
	secure, err := tls.DialWithDialer(dialer, "tcp", at, nil)
	if err == nil {
		secure.Close()
	}
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); err == nil || untrusted || tlsAlert(err) {
		return true
	}
	c, err := dialer.Dial("tcp", at)
	if err != nil {
		return false
	}
	defer c.Close()
	if c.SetDeadline(time.Now().Add(probeTimeout)) != nil {
		return false
	}
	if _, err = c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), 1)); err == nil {
		_, err = io.ReadFull(c, make([]byte, 4))
	}
	return err == nil
}
