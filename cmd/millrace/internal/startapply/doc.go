// Package startapply is `millrace start --apply`: it applies a cluster's files through a broker in this process, before
// that broker becomes ready. Its tests are in package applycmd, whose commands they use to check the result.
package startapply
