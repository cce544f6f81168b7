// Package openid connects to an OpenID Connect provider: the discovery of its endpoints, and an HTTP client with limits
// (decisions 48 and 60). The console's authorization code flow (internal/server/web/sso) and the command line's login
// (internal/client/clientconfig) build on it.
//
// Nothing contacts the provider before the first call of Discover. Every request uses TLS, unless the issuer itself is an http://
// URL on loopback, and follows no redirect.
package openid
