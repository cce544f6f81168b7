// Package simcmd implements `millrace sim`. Batches of seeds and shrinking run in worker processes, because a run may crash or hang.
package simcmd
