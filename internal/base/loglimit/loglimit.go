// Package loglimit limits the rate of log messages whose cause can repeat quickly.
package loglimit

import (
	"context"
	"log/slog"
	"maps"
	"time"

	"millrace/node/host"
)

// Every is the minimum time between two lines with the same message.
const Every = time.Minute

// Log writes each message at its own level once in Every, and its repetitions at the debug level. Messages must be
// constants. Any task may use it; concurrent calls may write a message twice.
type Log struct {
	clock host.Clock
	log   *slog.Logger
	// next is when each message may be written again.
	next *host.Snapshot[map[string]host.Instant]
}

// New returns a Log that writes to the host's.
func New(h host.Host) *Log {
	return &Log{h.Clock, h.Log, host.NewSnapshot(h.Tasks, &map[string]host.Instant{})}
}

// Warn is a rate-limited slog.Logger.Warn.
func (l *Log) Warn(message string, args ...any) { l.write(slog.LevelWarn, message, args) }

// Error is a rate-limited slog.Logger.Error.
func (l *Log) Error(message string, args ...any) { l.write(slog.LevelError, message, args) }

func (l *Log) write(level slog.Level, message string, args []any) {
	now, next := l.clock.Now(), *l.next.Peek()
	if at, written := next[message]; written && now < at {
		level = slog.LevelDebug
	} else {
		next = maps.Clone(next)
		next[message] = now.Add(Every)
		l.next.Store(&next)
	}
	l.log.Log(context.Background(), level, message, args...)
}
