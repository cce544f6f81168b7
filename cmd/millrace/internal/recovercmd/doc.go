// Package recovercmd implements `millrace recover`: recovery from quorum loss. Two of its commands read data directories directly.
package recovercmd
