// Package parallel converts a stream on all cores, and keeps its order.
package parallel
