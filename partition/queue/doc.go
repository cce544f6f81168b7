// Package queue is the replicated state of a queue: what one share group (KIP-932) has in one partition.
package queue
