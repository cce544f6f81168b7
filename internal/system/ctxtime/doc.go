// Package ctxtime has waits in real time that a context can end. Simulated packages use the clock of node/host instead.
package ctxtime
