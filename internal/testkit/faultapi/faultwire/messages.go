package faultwire

// DefaultAddr is where the API listens unless told otherwise.
const DefaultAddr = "127.0.0.1:9640"

// State is the response to GET /state and to every fault of a broker or the network.
type State struct {
	BootstrapServers string   `json:"bootstrapServers"`
	Brokers          []Broker `json:"brokers"`
	// Sides are the sides of the network partition, or empty if there is none.
	Sides [][]int32 `json:"sides"`
}

// Broker is a broker and its faults.
type Broker struct {
	ID       int32  `json:"id"`
	Address  string `json:"address"`
	Running  bool   `json:"running"`
	Paused   bool   `json:"paused"`
	Isolated bool   `json:"isolated"`
	DiskFull bool   `json:"diskFull"`
	// HTTP is the URL of its metrics, registry and console, or "" while it is down.
	HTTP string `json:"http"`
}

// PowerOff is the body of POST /power-off. No brokers means all.
type PowerOff struct {
	Brokers []int32 `json:"brokers"`
}

// Partition is the body of POST /partition.
type Partition struct {
	Sides [][]int32 `json:"sides"`
}

// Topic is the body of POST /topics, and its response.
type Topic struct {
	Name       string            `json:"name"`
	Partitions int32             `json:"partitions,omitempty"`
	Replicas   int16             `json:"replicas,omitempty"`
	Configs    map[string]string `json:"configs,omitempty"`
}

// MoveLeader is the body of POST /leader. To 0 is any other broker.
type MoveLeader struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	To        int32  `json:"to"`
}

// MoveCoordinator is the body of POST /coordinator. It has either a group or a transactional id.
type MoveCoordinator struct {
	Group           string `json:"group,omitempty"`
	TransactionalID string `json:"transactionalId,omitempty"`
	To              int32  `json:"to"`
}

// Location is the response about a leader or a coordinator.
type Location struct {
	Broker int32 `json:"broker"`
}

// Rule is the body of POST /rules. The fields are those of faultrule.Rule.
type Rule struct {
	API      string  `json:"api,omitempty"`
	Topic    string  `json:"topic,omitempty"`
	ClientID string  `json:"clientId,omitempty"`
	Broker   int32   `json:"broker,omitempty"`
	Nth      int     `json:"nth,omitempty"`
	Times    int     `json:"times,omitempty"`
	Chance   float64 `json:"chance,omitempty"`
	Action   string  `json:"action,omitempty"`
	Error    string  `json:"error,omitempty"`
	DelayMs  float64 `json:"delayMs,omitempty"`
	Force    bool    `json:"force,omitempty"`
}

// RuleStatus is a rule and what it has done.
type RuleStatus struct {
	ID int `json:"id"`
	Rule
	Matches int `json:"matches"`
	Hits    int `json:"hits"`
}

// Rules is the response to GET /rules and DELETE /rules.
type Rules struct {
	Rules []RuleStatus `json:"rules"`
}

// Failure is the body of a response with a status of 400 or above.
type Failure struct {
	Error string `json:"error"`
}
