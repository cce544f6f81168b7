// Package parallel runs steps concurrently and keeps their order: to convert a stream on all cores, or to overlap
// requests.
package parallel
