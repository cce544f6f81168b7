// Package debugcmd is `millrace debug`, which collects diagnostics.
package debugcmd
