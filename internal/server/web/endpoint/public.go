package endpoint

import (
	"cmp"
	"net/http"
)

// The request headers with the address that the client has used. The server sets or checks them before a handler runs.
const (
	ForwardedProto  = "X-Forwarded-Proto"
	ForwardedHost   = "X-Forwarded-Host"
	ForwardedPrefix = "X-Forwarded-Prefix"
)

// PathPrefix returns what precedes the server's paths for the client, such as "/kafka", or "". It needs no escaping.
func PathPrefix(r *http.Request) string { return r.Header.Get(ForwardedPrefix) }

// HTTPS reports whether the client uses TLS, to the server or to its proxy.
func HTTPS(r *http.Request) bool {
	proto := r.Header.Get(ForwardedProto)
	return proto == "https" || (proto != "http" && r.TLS != nil)
}

// BaseURL is the URL under which the client reaches the server, without a trailing slash.
func BaseURL(r *http.Request) string {
	rest := cmp.Or(r.Header.Get(ForwardedHost), r.Host) + PathPrefix(r)
	if HTTPS(r) {
		return "https://" + rest
	}
	return "http://" + rest
}
