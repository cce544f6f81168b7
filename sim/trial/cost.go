package trial

import (
	"strings"
	"time"

	"millrace/node/host"
	"millrace/sim"
)

// Work counts what brokers did.
type Work struct {
	// Messages counts the writes to connections with other brokers, and Bytes their size. A write can carry several frames.
	Messages uint64 `json:"messages"`
	Bytes    uint64 `json:"bytes"`
	// Yields counts calls to the host interface. It stands in for CPU time, but misses computation between the calls.
	Yields uint64 `json:"yields"`
}

// Cost is the work that a cluster did during one scenario.
type Cost struct {
	Scenario string        `json:"scenario"`
	Duration time.Duration `json:"virtual_ns"`
	// Brokers and Connections, which are those between brokers, are counted at the end.
	Brokers     int  `json:"brokers"`
	Connections int  `json:"connections"`
	Total       Work `json:"total"`
	// Controller is the share of whichever broker was the active controller.
	Controller Work `json:"controller"`
}

// controllerSampleInterval is how often a costMeter finds out which broker is the controller.
const controllerSampleInterval = 20 * time.Millisecond

// costMeter measures the costs of a run's scenarios.
type costMeter struct {
	t        *trial
	finished []Cost
	current  *Cost // nil between scenarios
	began    time.Duration
	// controller and yields are as of the last sample.
	controller *sim.Node
	yields     map[*sim.Node]uint64
}

func (m *costMeter) begin(scenario string) {
	cost := &Cost{Scenario: scenario}
	m.current, m.began, m.yields = cost, m.t.world.Now(), make(map[*sim.Node]uint64)
	for _, b := range m.t.brokers {
		m.yields[b.node] = b.node.Yields()
	}
	m.t.host.Tasks.Go("cost meter", func() {
		for m.current == cost {
			m.sample()
			m.t.host.Clock.Sleep(controllerSampleInterval)
		}
	})
}

func (m *costMeter) sample() {
	for _, b := range m.t.brokers {
		added := b.node.Yields() - m.yields[b.node]
		m.yields[b.node] += added
		m.current.Total.Yields += added
		if b.node == m.controller {
			m.current.Controller.Yields += added
		}
	}
	m.controller = nil
	if b := m.t.controller(); b != nil {
		m.controller = b.node
	}
}

func (m *costMeter) onSend(from *sim.Node, to string, parts []host.Part) {
	if m.current == nil || from == m.t.clients || m.isClient(to) {
		return
	}
	m.current.Total.addMessage(parts)
	if from == m.controller {
		m.current.Controller.addMessage(parts)
	}
}

func (m *costMeter) isClient(addr string) bool {
	name, _, _ := strings.Cut(addr, ":")
	return name == m.t.clients.Name()
}

func (w *Work) addMessage(parts []host.Part) {
	w.Messages++
	for _, part := range parts {
		w.Bytes += uint64(part.Size())
	}
}

func (m *costMeter) end() {
	m.sample()
	cost, ends := *m.current, 0
	for _, b := range m.t.brokers {
		for _, addr := range b.node.Connections() {
			if !m.isClient(addr) {
				ends++
			}
		}
	}
	cost.Duration, cost.Brokers, cost.Connections = m.t.world.Now()-m.began, len(m.t.brokers), ends/2
	m.finished, m.current = append(m.finished, cost), nil
}
