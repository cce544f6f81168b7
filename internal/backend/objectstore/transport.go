//go:build !wasip1

package objectstore

import (
	"net"
	"net/http"
	"time"
)

// newTransport returns one for HTTP/1.1: with HTTP/2, one stalled connection would delay all requests.
func newTransport() *http.Transport {
	dialer := &net.Dialer{Timeout: 30 * time.Second, Control: limitUnsent}
	return &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: dialer.DialContext, TLSHandshakeTimeout: time.Minute,
		MaxIdleConnsPerHost: 64, IdleConnTimeout: 90 * time.Second,
	}
}
