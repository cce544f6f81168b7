package wiring

import (
	"fmt"
	"log/slog"
	"time"

	"millrace/node"
)

// stallCheckInterval is how often a shutdown checks whether the disk is stalled.
const stallCheckInterval = 5 * time.Second

// AwaitShutdown returns the result of a shutdown, or an error once the disk is stalled.
func AwaitShutdown(b *node.Broker, done <-chan error) error {
	for {
		select {
		case err := <-done:
			return err
		case <-time.After(stallCheckInterval):
			if disk := node.Disk(b); disk.Stalled {
				return fmt.Errorf("the shutdown cannot complete, because the disk is stalled: %s", disk.Detail)
			}
		}
	}
}

// shutdownTimeout limits the wait for tasks after their resources have been closed.
const shutdownTimeout = 10 * time.Second

// AwaitTasks calls wait, which returns when all tasks have ended. It waits no longer than shutdownTimeout, because a task may
// hang on an unresponsive disk.
func AwaitTasks(wait func(), log *slog.Logger) {
	ended := make(chan struct{})
	go func() {
		wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-time.After(shutdownTimeout):
		log.Warn("broker tasks still running after shutdown")
	}
}
