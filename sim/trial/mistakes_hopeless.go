package trial

import (
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/sim/client"
)

// This file has what the operator of the procedure "recovery mistakes" does about partitions without a survivor.

// cancelHopelessMoves cancels the reassignments of partitions without a surviving replica, so that the destinations set
// aside what they have copied.
func (x *mistakes) cancelHopelessMoves(m *machine, c *client.Client) {
	moves, _ := client.Reassignments(c, m.addr()) // the caller repeats this
	for _, move := range moves {
		survives := func(id int32) bool { return x.machines[id-1].trusted() && !slices.Contains(move.Adding, id) }
		if !slices.ContainsFunc(move.Replicas, survives) {
			err := client.Reassign(c, m.addr(), move.Topic, move.Partition, nil)
			x.log("cancels a reassignment", "topic", move.Topic, "partition", move.Partition, "error", err)
		}
	}
}

// checkVerdicts compares the verdicts with what clients see, now that every broker is up or declared lost. No partition
// may wait for a broker, one that cannot be read needs a verdict, and one that is called lost must not be readable.
func (x *mistakes) checkVerdicts(m *machine, c *client.Client) error {
	response, err := adminapi.CallPartitionVerdicts.Invoke(adminTransport(c, m.addr()), &adminapi.VerdictRequest{})
	if err != nil {
		return err
	}
	states := map[string]string{}
	for _, v := range response.Verdicts {
		if len(v.WaitsFor) > 0 {
			return fmt.Errorf("%v wait for brokers %v, want none", v.Partitions, v.WaitsFor)
		}
		for _, name := range v.Partitions {
			states[name] = v.State
		}
	}
	for _, p := range x.listedPartitions(c) {
		readable := c.Leader(p.Topic, p.Partition) != ""
		if readable {
			_, _, err := c.ListOffset(p.Topic, p.Partition, client.Latest)
			readable = err == nil
		}
		switch state := states[p.String()]; {
		case !readable && state == "":
			return fmt.Errorf("%v cannot be read: got no verdict, want one", p)
		case readable && state == adminapi.StateLost:
			return fmt.Errorf("%v can be read: got the verdict %q, want none", p, state)
		}
	}
	return nil
}
