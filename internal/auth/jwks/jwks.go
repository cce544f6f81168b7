package jwks

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"millrace/internal/system/osfile"
	"millrace/node/config"
	"millrace/node/login"
)

// Cache keeps the keys of a token issuer current, from a file or an HTTPS URL. It implements login.Keys and node.KeyRefresher.
type Cache struct {
	at       *url.URL
	settings *config.OAuthTokens
	client   *http.Client
	log      *slog.Logger
	keys     atomic.Pointer[login.KeySet]

	ctx    context.Context
	cancel context.CancelFunc
	ended  sync.WaitGroup
	// wanted wakes the goroutine for a fetch that Missing has asked for.
	wanted chan struct{}

	mu sync.Mutex
	// next is closed after a fetch that was asked for and has not begun, running after the one under way; nil without one.
	next, running chan struct{}
	// refilled is when the allowance of fetches for unknown keys is complete again.
	refilled time.Time

	// Owned by the fetching goroutine.
	document []byte
	failures int
	warned   time.Time
}

const (
	// Anybody can send tokens with unknown keys. They cause missingBurst fetches at once, and then one per missingEvery,
	// or per refresh interval if that is shorter.
	missingBurst = 3
	missingEvery = 10 * time.Second
	// minInterval keeps the smallest settings from causing a busy loop.
	minInterval = 50 * time.Millisecond
	// fileInterval is the longest time between two reads of a file.
	fileInterval = time.Second
	fetchTimeout = 10 * time.Second
	warnEvery    = time.Minute
	maxDocument  = 1 << 20
)

// Open reads a file at once, which must exist. A server is first asked after Start, so that it cannot delay the broker's start.
// dialTLS is called only for a server, and returns the TLS settings of its client.
func Open(settings *config.OAuthTokens, dialTLS func() (*tls.Config, error), log *slog.Logger) (*Cache, error) {
	at, err := url.Parse(settings.Keys)
	if err != nil {
		return nil, err
	}
	k := &Cache{at: at, settings: settings, log: log.With("jwks", at.Redacted()), wanted: make(chan struct{}, 1)}
	if at.Scheme != "file" {
		if k.client, err = keyClient(dialTLS); err != nil {
			return nil, fmt.Errorf("the ssl options of sasl.jaas.config: %w", err)
		}
	}
	k.ctx, k.cancel = context.WithCancel(context.Background())
	if at.Scheme != "file" {
		k.next = make(chan struct{})
		k.wanted <- struct{}{}
		return k, nil
	}
	if err := k.Fetch(); err != nil {
		k.cancel()
		return nil, fmt.Errorf("load the JWKS from %s: %w", at.Redacted(), err)
	}
	return k, nil
}

// keyClient fetches from the configured URL and from no other.
func keyClient(dialTLS func() (*tls.Config, error)) (*http.Client, error) {
	tlsConfig, err := dialTLS()
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, ForceAttemptHTTP2: true, TLSClientConfig: tlsConfig}
	return &http.Client{Transport: transport, Timeout: fetchTimeout, CheckRedirect: func(*http.Request, []*http.Request) error {
		return errors.New("redirects are not followed")
	}}, nil
}

// Start implements node.KeyRefresher.
func (k *Cache) Start() { k.ended.Go(k.run) }

// Stop implements node.KeyRefresher.
func (k *Cache) Stop() {
	k.cancel()
	k.ended.Wait()
}

// Load implements login.Keys.
func (k *Cache) Load() *login.KeySet { return k.keys.Load() }

// Missing implements login.Keys. Within the rate limit it waits for a fetch that begins after the call, so that the first
// token with a new key is accepted.
func (k *Cache) Missing() {
	every := min(missingEvery, max(k.settings.Refresh, minInterval))
	k.mu.Lock()
	if now := time.Now(); k.next == nil && k.refilled.Sub(now) <= (missingBurst-1)*every {
		k.refilled = now.Add(max(k.refilled.Sub(now), 0) + every)
		k.next = make(chan struct{})
		select {
		case k.wanted <- struct{}{}:
		default:
		}
	}
	fetched := k.next
	if fetched == nil {
		fetched = k.running
	}
	k.mu.Unlock()
	if fetched != nil {
		select {
		case <-fetched:
		case <-k.ctx.Done():
		}
	}
}

func (k *Cache) run() {
	for {
		select {
		case <-k.ctx.Done():
			return
		case <-k.wanted:
		case <-time.After(k.interval()):
		}
		k.mu.Lock()
		k.running, k.next = k.next, nil
		k.mu.Unlock()
		_ = k.Fetch() // logged, and retried
		k.mu.Lock()
		if k.running != nil {
			close(k.running)
			k.running = nil
		}
		k.mu.Unlock()
	}
}

// interval is the time until the next regular fetch.
func (k *Cache) interval() time.Duration {
	wait := k.settings.Refresh
	if k.at.Scheme == "file" {
		wait = min(wait, fileInterval)
	}
	if k.failures > 0 {
		backoff := max(k.settings.Backoff, minInterval)
		for i := 1; i < k.failures && backoff < k.settings.MaxBackoff; i++ {
			backoff *= 2
		}
		wait = min(wait, backoff, max(k.settings.MaxBackoff, k.settings.Backoff))
	}
	return max(wait, minInterval)
}

// Fetch replaces the keys. If it fails the previous ones stay. After Start, only the cache's own goroutine may call it.
func (k *Cache) Fetch() error {
	document, err := k.read()
	if err == nil && (k.document == nil || !bytes.Equal(document, k.document)) {
		err = k.replace(document)
	}
	if err == nil {
		k.failures = 0
		return nil
	}
	k.failures++
	if time.Since(k.warned) >= warnEvery && k.ctx.Err() == nil {
		k.warned = time.Now()
		k.log.Warn("JWKS refresh failed; keeping the previous keys", "error", err)
	}
	return err
}

func (k *Cache) replace(document []byte) error {
	keys, err := login.ParseKeys(document)
	if err != nil {
		return err
	}
	k.document = document
	k.keys.Store(keys)
	const maxLogged = 20
	dropped := keys.Dropped()
	for _, d := range dropped[:min(len(dropped), maxLogged)] {
		k.log.Warn("JWKS key dropped", "kid", fmt.Sprintf("%.100s", d.ID), "reason", d.Reason)
	}
	if keys.Len() == 0 {
		k.log.Warn("JWKS has no usable key; all tokens are rejected")
	}
	k.log.Debug("JWKS loaded", "keys", keys.Len(), "dropped", len(dropped))
	return nil
}

func (k *Cache) read() ([]byte, error) {
	body, err := k.open()
	if err != nil {
		return nil, err
	}
	defer body.Close()
	document, err := io.ReadAll(io.LimitReader(body, maxDocument+1))
	if err == nil && len(document) > maxDocument {
		err = fmt.Errorf("the document is larger than %d bytes", maxDocument)
	}
	return document, err
}

func (k *Cache) open() (io.ReadCloser, error) {
	if k.at.Scheme == "file" {
		return os.Open(osfile.PathOf(k.at))
	}
	request, err := http.NewRequestWithContext(k.ctx, http.MethodGet, k.at.String(), nil)
	if err != nil {
		return nil, err
	}
	response, err := k.client.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		response.Body.Close()
		return nil, fmt.Errorf("the server responds with %s", response.Status)
	}
	return response.Body, nil
}
