package wiring

import (
	"context"
	"log/slog"
	"sync/atomic"
)

// levelHandler lets clients change the log level at runtime. Until one does, the wrapped handler decides.
type levelHandler struct {
	slog.Handler
	level *atomic.Pointer[slog.Level]
}

// WithRuntimeLevel wraps a logger, which may be nil, so that clients can change its level.
func WithRuntimeLevel(log *slog.Logger) *slog.Logger {
	if log == nil {
		return nil
	}
	return slog.New(levelHandler{log.Handler(), new(atomic.Pointer[slog.Level])})
}

// SetLevel is how the broker changes the level.
func (h levelHandler) SetLevel(level slog.Level) { h.level.Store(&level) }

func (h levelHandler) Enabled(ctx context.Context, level slog.Level) bool {
	if set := h.level.Load(); set != nil {
		return level >= *set
	}
	return h.Handler.Enabled(ctx, level)
}

func (h levelHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return levelHandler{h.Handler.WithAttrs(attrs), h.level}
}

func (h levelHandler) WithGroup(name string) slog.Handler {
	return levelHandler{h.Handler.WithGroup(name), h.level}
}
