// Package jwks keeps the public keys of an OAUTHBEARER token issuer current, from a JSON Web Key Set in a file or at an HTTPS URL.
//
// One goroutine fetches the set at the refresh interval, and when a token names an unknown key. If a fetch fails, the previous
// keys stay in use. Package node/login verifies tokens with the keys. The tests are in internal/server/wiring, because they start brokers.
package jwks
