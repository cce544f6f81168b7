// Package recovercmd implements `millrace recover`: recovery from quorum loss and from a return to snapshots.
// Three of its commands read data directories directly.
package recovercmd
