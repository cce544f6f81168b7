// Package sso runs OpenID Connect's authorization code flow for the console (decisions 48 and 60).
//
// A broker keeps nothing about a login in progress, so any broker can complete it. The browser holds a random seed in a cookie, and
// the state, the nonce and the PKCE verifier are digests of that seed. A code is therefore useless in another browser, and the
// URLs of a login do not reveal its seed.
//
// The package verifies tokens and returns their claims. The broker decides which user and groups they name.
package sso
