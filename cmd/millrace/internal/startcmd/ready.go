package startcmd

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
)

// ReadyCommand returns `millrace ready`.
func ReadyCommand(s *cli.Session) *cobra.Command {
	var address string
	var timeout time.Duration
	c := &cobra.Command{
		Use:        "ready",
		SuggestFor: []string{"healthcheck", "probe"},
		Short:      "Check that the broker on this machine is ready",
		Long: "Check that the broker on this machine or in this container is ready, by its /readyz. It needs no shell and no " +
			"credentials, so it suits a container's health check.\n\n" +
			"The exit code is 0 when the broker is ready, and otherwise 1.",
		Example:     "  millrace ready\n  millrace ready --http 127.0.0.1:9645",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			host, port, err := net.SplitHostPort(cmp.Or(address, os.Getenv(environmentPrefix+"HTTP"), defaultHTTP))
			if err != nil {
				return cli.Usage(c, fmt.Errorf("--http: %w", err))
			}
			if host == "" || net.ParseIP(host).IsUnspecified() {
				host = "127.0.0.1"
			}
			ctx, cancel := context.WithTimeout(c.Context(), timeout)
			defer cancel()
			if err := probe(ctx, net.JoinHostPort(host, port)); err != nil {
				return &cli.Failure{Exit: cli.ExitFailed, Message: err.Error(), Hint: "see the broker's log; --http must be that of `millrace start`"}
			}
			return s.Print(map[string]bool{"ready": true}, func() error {
				_, err := fmt.Fprintln(s.Out, "ready")
				return err
			})
		},
	}
	c.Flags().StringVar(&address, "http", "", "the broker's HTTP address as `HOST:PORT` (default: $MILLRACE_HTTP, or "+defaultHTTP+")")
	c.Flags().DurationVar(&timeout, "timeout", 5*time.Second, "time limit for the response")
	return c
}

// probe returns nil if /readyz responds with 200, over HTTP or HTTPS.
func probe(ctx context.Context, address string) error {
	status, body, err := get(ctx, "http://"+address+"/readyz")
	if err != nil || status == http.StatusBadRequest { // how a TLS port responds to plain HTTP
		if tlsStatus, tlsBody, tlsErr := get(ctx, "https://"+address+"/readyz"); tlsErr == nil {
			status, body, err = tlsStatus, tlsBody, nil
		}
	}
	if err != nil {
		return fmt.Errorf("the broker does not respond: %w", err)
	}
	if status == http.StatusOK {
		return nil
	}
	var reasons []string
	for line := range strings.Lines(body) {
		if !strings.HasPrefix(line, "ok ") {
			reasons = append(reasons, strings.TrimSpace(strings.TrimPrefix(line, "NO ")))
		}
	}
	return fmt.Errorf("the broker is not ready (status %d): %s", status, strings.Join(reasons, "; "))
}

func get(ctx context.Context, url string) (status int, body string, err error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, "", err
	}
	// As with a kubelet's probe, the certificate is not verified: it names the broker's public address, and no secret is sent.
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	a, err := transport.RoundTrip(q)
	if err != nil {
		return 0, "", err
	}
	defer a.Body.Close()
	text, err := io.ReadAll(io.LimitReader(a.Body, 4096))
	return a.StatusCode, string(text), err
}
