// Package security authenticates clients with SASL, and serves the APIs that manage ACLs, SCRAM users, delegation tokens and
// client quotas. Package core enforces the ACLs and the quotas.
//
// Each connection to a SASL listener has a session (sasl_session.go), which runs a mechanism of node/login and admits other
// requests only while the client is authenticated. The SASL handlers run in the connection's read task, so the next request
// already has the new principal.
package security
