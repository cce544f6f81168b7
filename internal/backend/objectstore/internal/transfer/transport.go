package transfer

import (
	"net"
	"net/http"
	"time"
)

// NewTransport returns one for HTTP/1.1: with HTTP/2, one stalled connection would delay all requests.
func NewTransport() *http.Transport {
	dialer := &net.Dialer{Timeout: 30 * time.Second, Control: LimitUnsent}
	return &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: dialer.DialContext, TLSHandshakeTimeout: time.Minute,
		MaxIdleConnsPerHost: 64, IdleConnTimeout: 90 * time.Second,
	}
}
