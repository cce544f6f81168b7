package web

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"millrace/internal/server/web/bridge"
	"millrace/internal/server/web/endpoint"
	"millrace/node/access"
	"millrace/node/host"
)

// userHeader carries the user of a relayed request, encoded like a query. It counts only on connections from other brokers.
const userHeader = "Millrace-Relayed-User"

// relay carries requests between the HTTP servers of a cluster. Both halves are created on first use.
type relay struct {
	mu        sync.Mutex
	closed    bool
	transport *http.Transport
	server    *http.Server
	listener  *relayListener
}

type relayedKey struct{}

// Relayed implements endpoint.Server.
func (s *Server) Relayed(r *http.Request) bool { return r.Context().Value(relayedKey{}) != nil }

// Relay implements endpoint.Server.
func (s *Server) Relay(ctx context.Context, broker int32, r *http.Request, u endpoint.User) (*http.Response, error) {
	if s.Relayed(r) {
		return nil, errors.New("a relayed request is not relayed again")
	}
	out, who := r.Clone(ctx), u.Who()
	out.RequestURI, out.URL.Scheme, out.URL.Host = "", "http", strconv.Itoa(int(broker))
	if out.URL.RawPath != "" { // see router.find
		out.URL.Opaque = "/" + strings.TrimLeft(out.URL.RawPath, "/")
	}
	if body, ok := r.Body.(*wholeBody); ok {
		out.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body.data)), nil }
		out.Body, out.ContentLength, out.TransferEncoding = io.NopCloser(bytes.NewReader(body.data)), int64(len(body.data)), nil
	}
	for _, name := range []string{"Authorization", "Cookie", "Connection", "Expect"} {
		out.Header.Del(name)
	}
	out.Header.Set(userHeader, url.Values{"principal": who.Principals, "host": {who.Host}, "token": {who.Token}}.Encode())
	response, err := s.relayTransport().RoundTrip(out)
	if err != nil {
		return nil, fmt.Errorf("relay the request to broker %d: %w", broker, err)
	}
	return response, nil
}

func (s *Server) relayTransport() *http.Transport {
	s.relay.mu.Lock()
	defer s.relay.mu.Unlock()
	if s.relay.transport == nil {
		gateway := s.Broker().Gateway()
		s.relay.transport = &http.Transport{
			DisableCompression: true, MaxIdleConnsPerHost: 16, IdleConnTimeout: idleTimeout / 2,
			DialContext: func(_ context.Context, _, addr string) (net.Conn, error) {
				id, err := strconv.ParseInt(hostName(addr), 10, 32)
				if err != nil {
					return nil, err
				}
				c, err := gateway.DialHTTP(int32(id))
				if err != nil {
					return nil, err
				}
				return bridge.NetConn(c, gateway.Clock()), nil
			},
		}
	}
	return s.relay.transport
}

// adoptRelayedUser takes the user that another broker has authenticated. That broker also ends the request if the credentials lapse.
func (x *exchange) adoptRelayedUser() bool {
	v, _ := url.ParseQuery(x.request.Header.Get(userHeader))
	x.who = &access.Who{Principals: v["principal"], Host: v.Get("host"), Token: v.Get("token")}
	if len(x.who.Principals) == 0 || (x.s.secured && x.who.User() == access.Anonymous) {
		return x.refuse(http.StatusForbidden, "the broker that owns this resource requires authentication, unlike the one that received the request")
	}
	return true
}

// serveRelayed takes over a connection from another broker.
func (s *Server) serveRelayed(c host.Conn) {
	r := &s.relay
	r.mu.Lock()
	if r.server == nil && !r.closed {
		f := s.newFront(onREST)
		f.relayed = true
		r.server, r.listener = s.httpServer(f), &relayListener{conns: make(chan net.Conn), closed: make(chan struct{})}
		r.server.MaxHeaderBytes = 4 * maxHeaderBytes // userHeader has the groups in URL encoding
		r.server.BaseContext = func(net.Listener) context.Context { return context.WithValue(s.base, relayedKey{}, true) }
		go r.server.Serve(r.listener)
	}
	l := r.listener
	r.mu.Unlock()
	if l == nil {
		c.Close()
		return
	}
	select {
	case l.conns <- bridge.NetConn(c, s.Broker().Gateway().Clock()):
	case <-l.closed:
		c.Close()
	}
}

func (r *relay) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	if r.transport != nil {
		r.transport.CloseIdleConnections()
	}
	if r.server != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		r.listener.Close()
		if r.server.Shutdown(ctx) != nil {
			r.server.Close()
		}
	}
}

// relayListener passes connections from the peer listener to an http.Server.
type relayListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *relayListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *relayListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *relayListener) Addr() net.Addr { return &net.TCPAddr{} }
