// Package queuecmd implements `millrace queue`: share groups, the state of their records, and the replay of dead letters.
package queuecmd
