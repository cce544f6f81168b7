package trial

import (
	"time"

	"millrace/node"
)

// call runs a task in the broker's process, and waits until it returns or the process ends.
func (b *broker) call(name string, task func(*node.Broker) error) error {
	if !b.up() || b.stopping {
		return errBrokerDown
	}
	running, boots := b.running, b.node.Boots()
	var err error
	done := false
	b.node.Go(name, func() {
		err = task(running)
		done = true
	})
	for pause := time.Millisecond; !done; pause = min(2*pause, 50*time.Millisecond) {
		if !b.node.Running() || b.node.Boots() != boots {
			return errBrokerDown
		}
		b.trial.host.Clock.Sleep(pause)
	}
	return err
}
