package web

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"

	"millrace/internal/server/web/endpoint"
	"millrace/node"
)

// Protection against web pages that make a visitor's browser call the APIs.

// hostName returns the name of HOST or HOST:PORT in canonical form.
func hostName(addr string) string {
	if i := strings.LastIndexByte(addr, ':'); i > strings.LastIndexByte(addr, ']') {
		addr = addr[:i]
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(addr, "[]"), "."))
}

// ownNames lists the host names by which the operator has said that the broker is reached.
func ownNames(c *Config, b *node.Broker) []string {
	names := append([]string{"localhost", "*.localhost", hostName(c.Listen), hostName(c.Registry), hostName(c.REST)}, c.Hosts...)
	if machine, err := os.Hostname(); err == nil {
		names = append(names, hostName(machine))
	}
	for _, l := range b.Listeners() {
		names = append(names, hostName(l.Advertise))
	}
	return names
}

// privateDomains cannot be registered in the public DNS. Docker and Kubernetes name services in them.
var privateDomains = [...]string{".svc", ".cluster.local", ".internal"}

// knownHost reports whether the host of a request is one that no outsider can point at this server (DNS rebinding). A browser
// cannot be told from other clients there: it sends no Origin to its own origin, and no Sec-Fetch-Site without TLS.
func (f *front) knownHost(r *http.Request, host string) bool {
	name := hostName(host)
	if _, err := netip.ParseAddr(name); err == nil || name == "" {
		return true
	}
	if r.TLS != nil && strings.EqualFold(r.TLS.ServerName, name) { // a browser has checked the certificate for this name
		return true
	}
	for _, own := range f.s.ownNames {
		if suffix, wildcard := strings.CutPrefix(own, "*"); own == name || (wildcard && strings.HasSuffix(name, suffix)) {
			return true
		}
	}
	return !loopback(f.s.config.addresses()[f.kind]) && (!strings.Contains(name, ".") ||
		slices.ContainsFunc(privateDomains[:], func(domain string) bool { return strings.HasSuffix(name, domain) }))
}

// fromThisMachine looks at both ends, because a service mesh forwards remote clients from a loopback address to the pod's.
func fromThisMachine(r *http.Request) bool {
	own, _ := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	remote, err := netip.ParseAddrPort(r.RemoteAddr)
	return err == nil && remote.Addr().IsLoopback() && own != nil && own.IP.IsLoopback()
}

// proxied reports whether a reverse proxy says that it forwards the request. The headers only ever reduce access.
func proxied(r *http.Request) bool {
	return r.Header["X-Forwarded-For"] != nil || r.Header["Forwarded"] != nil || r.Header["X-Real-Ip"] != nil ||
		r.Header[endpoint.ForwardedHost] != nil || r.Header[endpoint.ForwardedPrefix] != nil
}

// crossOrigin returns why a request that a page of another origin has caused is rejected, or "". Unlike http.CrossOriginProtection
// alone, it also rejects a GET that is no navigation, since that can join a consumer group.
func crossOrigin(r *http.Request) string {
	site, mode := r.Header.Get("Sec-Fetch-Site"), r.Header.Get("Sec-Fetch-Mode")
	embedded := (site == "cross-site" || site == "same-site") && mode != "" && mode != "navigate"
	var protection http.CrossOriginProtection
	if !embedded && protection.Check(r) == nil {
		return ""
	}
	origin := r.Header.Get("Origin")
	if origin == "" || origin == "null" {
		origin = "ORIGIN"
	}
	return fmt.Sprintf("cross-origin request rejected: to let a web page call this broker, start it with --http-origin %.200s", origin)
}

// allowOrigin sets the CORS headers for an origin that the operator has listed. It returns true if it has answered a preflight.
func (s *Server) allowOrigin(x *exchange) bool {
	if len(s.config.Origins) == 0 {
		return false
	}
	r, h := x.request, x.response.Header()
	h.Add("Vary", "Origin")
	origin := r.Header.Get("Origin")
	if x.response.cors = slices.Contains(s.config.Origins, origin); !x.response.cors {
		return false
	}
	h.Set("Access-Control-Allow-Origin", origin)
	h.Set("Access-Control-Allow-Credentials", "true")
	method := r.Header.Get("Access-Control-Request-Method")
	if r.Method != http.MethodOptions || method == "" {
		return false
	}
	h.Set("Access-Control-Allow-Methods", method)
	h["Access-Control-Allow-Headers"] = r.Header["Access-Control-Request-Headers"]
	h.Set("Access-Control-Max-Age", "600")
	x.response.WriteHeader(http.StatusNoContent)
	return true
}
