package trial

import (
	"cmp"
	"time"

	"millrace/net/wire"
	"millrace/sim/client"
)

// requestTimeout is how long a request may take unless the plan says otherwise.
const requestTimeout = 2 * time.Second

// newClient returns a Kafka client with an actor's settings, connected to the oracle and the durability checker.
func (t *trial) newClient(name string, a ActorPlan) *client.Client {
	o := client.Options{
		Name:     name,
		Lazy:     a.Lazy,
		Timeout:  cmp.Or(a.Timeout, requestTimeout),
		Coders:   t.coders,
		Epochs:   a.Epochs,
		Leaders:  t.oracle.beginMetadata,
		Placed:   t.oracle.observeReplicas,
		Produces: t.durability.produceHook(a),
		Corrupt:  func(error) bool { return t.mayFetchCorruptData() },
		Violated: func(err error) { t.violate(clientCheck(err), "%s: %w", name, err) },
	}
	o.Repeats = func() { t.world.Struck("repeated after a lost answer") }
	if a.Stalls > 0 {
		d := t.world.Draws("stalls/" + name)
		o.Stall = func() time.Duration {
			if t.stop || !d.Chance(a.Stalls) {
				return 0
			}
			t.world.Struck("reader stands still")
			return time.Duration(d.Skewed(20, 4000)) * time.Millisecond
		}
	}
	for i := range t.brokers {
		o.Brokers = append(o.Brokers, t.brokers[(i+a.First)%len(t.brokers)].node.Name()+":9092")
	}
	if a.OldVersion {
		d := t.world.Draws("versions/" + name)
		drawn := make(map[int16]int16) // the version chosen for each API key, fixed for the client's lifetime
		o.Version = func(key, low, high int16) int16 {
			if key == wire.KeyOffsetFetch && a.Kind == "transactor" {
				// Older versions cannot require stable offsets, so a new producer would reprocess the input of an open
				// transaction.
				low = 7
			}
			if _, ok := drawn[key]; !ok {
				drawn[key] = int16(d.Between(int64(low), int64(high)))
			}
			return max(low, min(high, drawn[key]))
		}
	}
	o.Responded = t.keepResponse
	return client.New(t.host, o)
}
