package rehearsal

import (
	"fmt"
	"time"

	"millrace/node"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
)

// founders is the number of brokers that form the cluster. The others join it.
const founders = 3

// broker is one broker across its restarts.
type broker struct {
	id      int32
	machine *sim.Node
	// running is nil from the beginning of a stop to the end of the next start.
	running *node.Broker
}

func clientAddress(id int32) string { return fmt.Sprintf("n%d:9092", id) }

func peerAddress(id int32) string { return fmt.Sprintf("n%d:9093", id) }

func (r *run) newClient(name string) *client.Client {
	o := client.Options{Name: name, Timeout: requestTimeout, Violated: r.world.Fail}
	for i := range int32(founders) {
		o.Brokers = append(o.Brokers, clientAddress(i+1))
	}
	return client.New(r.host, o)
}

func (r *run) addMachine(name string) *sim.Node {
	n := r.world.AddNode(name)
	for _, other := range r.machines {
		r.world.SetLatency(n, other, r.plan.RoundTrip/2)
		r.world.SetLatency(other, n, r.plan.RoundTrip/2)
	}
	r.machines = append(r.machines, n)
	return n
}

// addBroker starts a broker on a new machine.
func (r *run) addBroker() {
	id := int32(len(r.brokers) + 1)
	b := &broker{id: id, machine: r.addMachine(fmt.Sprint("n", id))}
	if err := b.machine.SetHardware(r.plan.Hardware); err != nil {
		r.world.Fail(err)
	}
	r.brokers = append(r.brokers, b)
	r.meter.volumes = append(r.meter.volumes, volumeMeter{machine: b.machine, use: map[Work]Use{}})
	r.start(b)
}

func (r *run) config(id int32) node.Config {
	c := node.Config{
		NodeID: id, Listen: clientAddress(id), Secret: []byte("a secret of the rehearsal"), Cores: r.plan.Cores,
		// This is the cache's usual size. Left at 0, it would follow the simulator's spare memory, which is tiny.
		CacheBytes: 64 << 20,
		// The load fills the memory while a run waits for these timers.
		CleanInterval: time.Second, RetentionInterval: time.Second,
	}
	if r.plan.Throttle > 0 {
		c.Properties = map[string]string{"follower.replication.throttled.rate": fmt.Sprint(r.plan.Throttle)}
	}
	if r.configure != nil {
		r.configure(&c)
	}
	var peers []node.Peer
	for i := range int32(founders) {
		peers = append(peers, node.Peer{Node: i + 1, Addr: peerAddress(i + 1)})
	}
	if id <= founders {
		c.Peers = peers
		return c
	}
	c.PeerListen = peerAddress(id)
	c.Join = func() ([]node.Peer, error) { return peers, nil }
	return c
}

// start boots a broker without waiting for it. The run fails if the broker does.
func (r *run) start(b *broker) {
	b.machine.Boot(func(h host.Host) {
		// The simulator's own pool is small and overwrites released buffers, which is slow with this much data.
		h.Buffers = host.NewPool(h.Tasks, 32<<20, false)
		running, err := node.Start(h, r.config(b.id))
		if err == nil {
			b.running = running
			err = running.Failed().Get()
		}
		if err != nil {
			r.world.Fail(fmt.Errorf("broker %d: %w", b.id, err))
		}
	})
}

// stop shuts a broker down gracefully.
func (r *run) stop(b *broker) error {
	running := b.running
	b.running = nil
	err := r.awaitTask(b.machine, fmt.Sprintf("broker %d to stop", b.id), running.Stop)
	b.kill()
	return err
}

func (b *broker) kill() {
	b.running = nil
	b.machine.Crash(sim.Kill)
}
