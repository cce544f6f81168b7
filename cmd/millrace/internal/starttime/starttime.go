package starttime

import (
	"context"
	"time"
)

var process = time.Now()

type key struct{}

// OfProcess returns a context for a command that began with the process.
func OfProcess(ctx context.Context) context.Context {
	return context.WithValue(ctx, key{}, process)
}

// Of returns when the command with this context began. That is now, unless the context comes from OfProcess.
func Of(ctx context.Context) time.Time {
	if t, ok := ctx.Value(key{}).(time.Time); ok {
		return t
	}
	return time.Now()
}
