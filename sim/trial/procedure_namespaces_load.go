package trial

import (
	"errors"
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// startTeams starts a producer for each team.
func (x *sharedCluster) startTeams() {
	x.startTeam("greedy", x.writeGreedily)
	x.startTeam("modest", func(c *client.Client, d *sim.Draws) {
		p := x.partitions[0]
		if err := x.write(c, p, fmt.Sprint(d.Uint64())); errors.Is(err, wire.ErrKafkaStorageError) {
			x.violate(checks.O19, "%v has refused a record, although another namespace has used the space", p)
		}
	})
}

func (x *sharedCluster) startTeam(name string, write func(*client.Client, *sim.Draws)) {
	x.writers++
	x.t.host.Tasks.Go(name, func() {
		c, d := x.connect(time.Second), x.t.world.Draws(name)
		for !x.done {
			write(c, d)
			x.sleep(time.Duration(d.Between(50, 300)) * time.Millisecond)
		}
		c.Close()
		x.writers--
	})
}

// writeGreedily sends a record of the greedy team, and checks its outcome against the budget.
func (x *sharedCluster) writeGreedily(c *client.Client, d *sim.Draws) {
	const maxStored = teamReplicas * (recordOnDisk + 1)
	if x.holds >= x.target {
		return
	}
	p, sent := sim.Pick(d, x.greedy...), x.t.world.Now()
	err := x.write(c, p, fmt.Sprintf("%*d", oldRecordBytes, d.Uint64()))
	if errors.Is(err, wire.ErrKafkaStorageError) {
		if x.refused == 0 && x.mayHold < x.namespace.MaxBytes {
			x.violate(checks.O19, "%v has refused a record with at most %d bytes stored, want the budget of %d first",
				p, x.mayHold, x.namespace.MaxBytes)
		}
		x.refused = sent
		return
	}
	x.mayHold += maxStored
	if err != nil {
		return
	}
	x.accepted = sent
	x.holds += teamReplicas * recordOnDisk
	if late := sent - max(x.exceeded, x.controlled); late > overshootTime {
		x.violate(checks.O18, "%v has accepted a record %v after its namespace exceeded the budget, want at most %v",
			p, late, overshootTime)
	}
	if sent > x.stopped {
		x.violate(checks.O18, "%v has accepted a record again, although its namespace has freed nothing", p)
	}
	if x.holds >= x.namespace.MaxBytes {
		x.exceeded = min(x.exceeded, x.t.world.Now())
	}
}
