package faultcmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/testkit/faultapi/faultwire"
)

// urlVariable provides the default of --url.
const urlVariable = "MILLRACE_FAULT_URL"

const maxResponseBytes = 64 << 20

// client calls the fault API.
type client struct {
	*cli.Session
	url string
}

// add adds subcommands to parent, each with --url and --timeout.
func (f *client) add(parent *cobra.Command, commands ...*cobra.Command) {
	const standard = "http://" + faultwire.DefaultAddr
	for _, c := range commands {
		c.Flags().StringVar(&f.url, "url", cmp.Or(os.Getenv(urlVariable), standard), "`URL` of the fault API (environment: "+urlVariable+")")
		c.Flags().Lookup("url").DefValue = standard
		f.TimeoutFlag(c)
		parent.AddCommand(c)
	}
}

// call sends a request, with a body unless that is nil, and decodes the response.
func call[T any](f *client, c *cobra.Command, method, path string, body any) (result T, err error) {
	base := strings.TrimSuffix(f.url, "/")
	if !strings.Contains(base, "://") {
		base = "http://" + base
	}
	if u, err := url.Parse(base); err != nil || u.Scheme != "http" || u.Host == "" || base != "http://"+u.Host {
		return result, cli.Usage(c, fmt.Errorf("--url %s: not of the form http://HOST:PORT", f.url))
	}
	var data []byte
	if body != nil {
		if data, err = json.Marshal(body); err != nil {
			return result, cli.Usage(c, err)
		}
	}
	ctx, cancel := context.WithTimeout(c.Context(), f.Timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, base+path, bytes.NewReader(data))
	if err != nil {
		return result, err
	}
	transport := &http.Transport{DisableKeepAlives: true} // no proxy and no redirect
	response, err := transport.RoundTrip(request)
	if err != nil {
		return result, explainUnreachable(ctx, base, err)
	}
	defer response.Body.Close()
	if data, err = io.ReadAll(io.LimitReader(response.Body, maxResponseBytes)); err != nil {
		return result, explainUnreachable(ctx, base, err)
	}
	var failure faultwire.Failure
	switch {
	case response.StatusCode == http.StatusOK && json.Unmarshal(data, &result) == nil:
		return result, nil
	case response.StatusCode != http.StatusOK && json.Unmarshal(data, &failure) == nil && failure.Error != "":
		return result, &cli.Failure{Exit: exitCode(response.StatusCode), Message: failure.Error}
	}
	return result, &cli.Failure{Exit: cli.ExitFailed, Message: base + " is not the fault API: it responded with " + response.Status, Hint: findHint}
}

const findHint = "`millrace start --faults` prints the address of its fault API; specify it with --url or " + urlVariable

func explainUnreachable(ctx context.Context, base string, err error) error {
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return &cli.Failure{Exit: cli.ExitTimeout, Message: "timed out: the fault API at " + base + " did not respond",
			Hint: "`millrace fault state` shows the brokers; try again, or raise --timeout"}
	case ctx.Err() != nil:
		return err
	}
	return &cli.Failure{Exit: cli.ExitNoBroker, Message: fmt.Sprintf("no fault API is reachable at %s (%v)", base, human.RootCause(err)), Hint: findHint}
}

func exitCode(status int) int {
	return cmp.Or(map[int]int{
		http.StatusBadRequest: cli.ExitUsage, http.StatusNotFound: cli.ExitNotFound, http.StatusConflict: cli.ExitExists,
		http.StatusServiceUnavailable: cli.ExitNoBroker, http.StatusGatewayTimeout: cli.ExitTimeout,
	}[status], cli.ExitRefused)
}
