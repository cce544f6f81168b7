package podcmd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/system/ctxtime"
)

// stopWait delays the SIGTERM of a broker until it can stop.
type stopWait struct {
	// status asks the broker's /stopz, and returns 0 without a response.
	status func(context.Context) int
	// uninstalled reports whether the release is gone, so that no stopped broker will return.
	uninstalled func(context.Context) bool
	every       time.Duration
	// limit is for the whole wait. unknownLimit is for a broker that cannot tell: it outlasts an election, but lets a broken
	// broker, or a cluster without a quorum, be restarted.
	limit, unknownLimit time.Duration
}

func awaitStopCommand(s *cli.Session) *cobra.Command {
	var url, service string
	w := stopWait{every: time.Second, unknownLimit: 20 * time.Second}
	c := &cobra.Command{
		Use:         "await-stop",
		Short:       "Wait until the broker in this pod can stop without downtime",
		Example:     "  millrace pod await-stop --url http://127.0.0.1:9644/stopz --service brokers",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			w.status = func(ctx context.Context) int { return httpStatus(ctx, url) }
			w.uninstalled = func(ctx context.Context) bool { return nameIsGone(ctx, service) }
			if err := w.run(c.Context()); err != nil {
				return err
			}
			s.Note("the broker may stop")
			return nil
		},
	}
	c.Flags().StringVar(&url, "url", "", "`URL` of the broker's /stopz")
	c.Flags().StringVar(&service, "service", "", "DNS `NAME` of the brokers' Service; the wait ends if it is deleted")
	c.Flags().DurationVar(&w.limit, "limit", 30*time.Minute, "fail after this time")
	c.MarkFlagsOneRequired("url")
	c.MarkFlagsOneRequired("service")
	return c
}

// run returns an error if the broker was not found safe to stop. Kubernetes records that as an event, and stops it anyway.
func (w stopWait) run(ctx context.Context) error {
	began := time.Now()
	known := began
	for {
		switch w.status(ctx) {
		case http.StatusOK:
			return nil
		case http.StatusConflict:
			known = time.Now()
		}
		switch {
		case w.uninstalled(ctx):
			return nil
		case time.Since(known) >= w.unknownLimit:
			return errors.New("stopping unchecked: the broker is not running, or has no controller quorum")
		case time.Since(began) >= w.limit:
			return errors.New("stopping although partitions or the controller quorum lose their majority: rollout.waitSeconds has passed")
		case ctxtime.Sleep(ctx, w.every) != nil:
			return ctx.Err()
		}
	}
}

// stopNowCommand exists because a kubelet does not interrupt a running hook when the grace period is shortened.
func stopNowCommand() *cobra.Command {
	return &cobra.Command{
		Use:         "stop-now",
		Short:       "Shut the broker in this container down, even if that causes downtime",
		Example:     "  kubectl exec millrace-2 -- /millrace pod stop-now",
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE:        func(*cobra.Command, []string) error { return terminate(1) },
	}
}

// terminate sends SIGTERM to a process, but only if that runs this program: outside a container, process 1 is the machine's.
func terminate(pid int) error {
	own, err := os.Stat("/proc/self/exe")
	if err != nil {
		return err
	}
	other, err := os.Stat(fmt.Sprintf("/proc/%d/exe", pid))
	if err != nil || !os.SameFile(own, other) {
		return fmt.Errorf("process %d is not a broker: run this command in the broker's container", pid)
	}
	process, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	return process.Signal(syscall.SIGTERM)
}

func httpStatus(ctx context.Context, url string) int {
	// Like the kubelet's probes, this sends no credentials and does not verify the pod's own certificate.
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0
	}
	response, err := (&http.Client{Transport: transport, Timeout: 10 * time.Second}).Do(request)
	if err != nil {
		return 0
	}
	response.Body.Close()
	return response.StatusCode
}

// nameIsGone reports whether DNS denies the name. A failed lookup proves nothing.
func nameIsGone(ctx context.Context, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	_, err := (&net.Resolver{PreferGo: true, StrictErrors: true}).LookupHost(ctx, name)
	var failure *net.DNSError
	return errors.As(err, &failure) && failure.IsNotFound
}
