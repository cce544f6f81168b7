// Package login checks who somebody is: the server's side of SASL mechanisms, as pure state machines.
//
// An [Exchange] takes one token of the client after the other, and ends with an [Identity] or a [Refusal]. What it looks
// things up in is a [World], which a broker hands in: clocks, nonces and keys come from there.
//
// # Passwords
//
// Passwords are not kept. A [catalog.Credential] holds the two keys that SCRAM (RFC 5802) derives from one:
//
//	salted password = PBKDF2(password, salt, iterations)
//	stored key      = H(HMAC(salted password, "Client Key"))
//	server key      = HMAC(salted password, "Server Key")
//
// PLAIN is checked against the credential that was set last, and against the users of sasl.jaas.config.
//
// # Who exists
//
// Somebody who does not exist is answered like a wrong password: SCRAM gives him a salt of his own, which stays the same,
// and PLAIN takes as long for him. Both look like those of a user who exists.
package login
