// Package share is what the leader of a partition knows of share groups (KIP-932) beyond the replicated state in package queue.
package share
