package testcluster

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
	"sync"
	"time"

	"millrace"
	"millrace/node/host/keystore"
	"millrace/node/host/machine"
)

const (
	// registryTimeout limits a request with all its attempts.
	registryTimeout = 30 * time.Second
	// maxRegistryBody bounds the copy of a request that is kept for another attempt.
	maxRegistryBody = 64 << 20
	// codeForwardingFailed is the error_code of Confluent's registry for a request that did not reach its leader.
	codeForwardingFailed = 50003
)

var errBrokerLost = errors.New("the broker was killed, paused or cut off during the request")

// registryProxy is a load balancer for the brokers' Schema Registries. It knows the injected faults, so it needs no health checks.
type registryProxy struct {
	cluster   *Cluster
	url       string
	transport http.Transport
}

// RegistryURL returns the base URL of Options.Registry, or "".
func (c *Cluster) RegistryURL() string {
	if c.registry == nil {
		return ""
	}
	return c.registry.url
}

func (c *Cluster) startRegistry() error {
	listener, err := net.Listen("tcp", c.options.Registry)
	if err != nil {
		return fmt.Errorf("serve the Schema Registry: %w", err)
	}
	p := &registryProxy{cluster: c, url: "http://" + listener.Addr().String()}
	p.transport.DisableKeepAlives = true // an idle connection may belong to a broker that has been killed since
	if file := c.options.Properties["millrace.http.keystore.location"]; file != "" {
		password := c.options.Properties["millrace.http.keystore.password"]
		own := keystore.Source{Location: file, Password: password, KeyPassword: password}
		config, err := machine.HTTPS(machine.ClientTLS{Own: own}, c.options.Log)
		if err != nil {
			listener.Close()
			return fmt.Errorf("%w: millrace.http.keystore.location: %w", millrace.ErrConfig, err)
		}
		listener, p.url = tls.NewListener(listener, config), "https://"+listener.Addr().String()
		p.transport.TLSClientConfig = &tls.Config{InsecureSkipVerify: true} // it dials only ports of this process
	}
	log := slog.NewLogLogger(c.options.Log.Handler(), slog.LevelDebug)
	// The Host header is kept, so that the brokers' protection against DNS rebinding still applies.
	proxy := &httputil.ReverseProxy{Rewrite: func(*httputil.ProxyRequest) {}, Transport: p, ErrorHandler: writeRegistryError, ErrorLog: log}
	server := &http.Server{Handler: http.MaxBytesHandler(proxy, maxRegistryBody), ReadHeaderTimeout: registryTimeout, ErrorLog: log}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) })
	c.registry = p
	c.release = append(c.release, func() {
		server.Close()
		serving.Wait()
	})
	return nil
}

func writeRegistryError(w http.ResponseWriter, _ *http.Request, err error) {
	status, code := http.StatusServiceUnavailable, codeForwardingFailed
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		status, code = http.StatusRequestEntityTooLarge, http.StatusRequestEntityTooLarge
	}
	w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"error_code": code, "message": err.Error()})
}

// candidates returns the started brokers of the quorum. Without a quorum it returns all that clients reach, which still serve reads.
func (p *registryProxy) candidates() (brokers []*millrace.Broker) {
	members := p.cluster.quorum()
	if members == nil {
		members = p.cluster.members
	}
	for _, m := range members {
		r, b := m.running(), m.broker()
		if r != nil && b != nil && !r.process.Paused() && !p.cluster.links.isIsolated(m.id) {
			brokers = append(brokers, b)
		}
	}
	return brokers
}

// RoundTrip tries the candidates in turn until one responds.
func (p *registryProxy) RoundTrip(request *http.Request) (response *http.Response, err error) {
	var body []byte
	if request.Body != nil {
		defer request.Body.Close()
		if body, err = io.ReadAll(request.Body); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(request.Context(), registryTimeout)
	defer cancel()
	attempts := 0
	err = p.cluster.await(ctx, "a broker that serves the Schema Registry", func() (_ bool, err error) {
		brokers := p.candidates()
		if len(brokers) == 0 {
			return false, nil
		}
		response, err = p.attempt(ctx, brokers[attempts%len(brokers)], request, body)
		attempts++
		if err == nil {
			return response.StatusCode != http.StatusServiceUnavailable, nil // a broker that shuts down has not read the request
		}
		// A deletion may have been applied, and repeating that of "latest" would delete another version.
		if op, ok := errors.AsType[*net.OpError](err); request.Method == http.MethodDelete && (!ok || op.Op != "dial") {
			return false, err
		}
		return false, nil
	})
	if err != nil {
		return nil, err
	}
	return response, nil
}

// attempt reads one broker's whole response. It fails as soon as the broker is no longer a candidate.
func (p *registryProxy) attempt(ctx context.Context, b *millrace.Broker, request *http.Request, body []byte) (*http.Response, error) {
	lost := func() bool { return !slices.Contains(p.candidates(), b) }
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		_ = p.cluster.await(ctx, "a fault", func() (bool, error) { return lost(), nil })
		cancel(errBrokerLost)
	}()
	request = request.Clone(ctx)
	request.URL.Scheme, request.URL.Host, _ = strings.Cut(b.RegistryURL(), "://")
	if request.Body != nil {
		request.Body = io.NopCloser(bytes.NewReader(body))
	}
	response, err := p.transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(response.Body)
	response.Body.Close()
	if err != nil {
		return nil, err
	}
	if response.StatusCode >= http.StatusBadRequest && lost() {
		return nil, errBrokerLost
	}
	response.Body = io.NopCloser(bytes.NewReader(content))
	return response, nil
}
