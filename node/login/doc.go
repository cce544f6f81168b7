// Package login implements authentication: the server side of the SASL mechanisms, as pure state machines.
//
// An [Exchange] consumes the client's tokens one at a time and ends with an [Identity] or a [Refusal]. The
// broker supplies a [World], which provides clocks, nonces and keys.
//
// # Passwords
//
// Passwords are not stored. A [catalog.Credential] holds the two keys that SCRAM (RFC 5802) derives from a
// password:
//
//	salted password = PBKDF2(password, salt, iterations)
//	stored key      = H(HMAC(salted password, "Client Key"))
//	server key      = HMAC(salted password, "Server Key")
//
// PLAIN is verified against the most recently set credential, and against the users in sasl.jaas.config.
//
// # User enumeration
//
// An unknown user gets the same response as a wrong password. SCRAM returns a stable salt specific to that
// name, and PLAIN takes the same time, so neither reveals whether the user exists.
package login
