package adminapi

// CallPartitionVerdicts returns what the partitions without a leader wait for. Any broker serves it.
const CallPartitionVerdicts Call[VerdictRequest, Verdicts] = "partition.verdicts"

// VerdictRequest selects the verdicts.
type VerdictRequest struct {
	// Lost, if not empty, asks instead for the partitions that may lose records with the disks of these brokers.
	Lost []int32 `json:"lost,omitempty"`
	// Topics, if not empty, limits the result to these partitions. An empty list stands for the whole topic.
	Topics map[string][]int32 `json:"topics,omitempty"`
}

// Verdicts is the response to a VerdictRequest.
type Verdicts struct {
	Verdicts []Verdict `json:"verdicts"`
	// AfterRecovery means that any disk may have records without which their partitions have already continued.
	AfterRecovery bool `json:"afterRecovery,omitempty"`
	// Declared means that the disks of all brokers in VerdictRequest.Lost are already declared lost.
	Declared bool `json:"declared,omitempty"`
}

// Verdict is the state of some partitions that are not served.
type Verdict struct {
	Partitions []string `json:"partitions"`
	// State is resuming, waiting, needs-acceptance, misplaced, unproven or lost.
	State string `json:"state"`
	// WaitsFor are the brokers that waiting partitions need.
	WaitsFor []int32 `json:"waitsFor,omitempty"`
	// Excluded are the brokers that an unclean election would leave out, and that may still run with their replicas.
	Excluded []int32 `json:"excluded,omitempty"`
	// Cause and Action explain the state to an operator.
	Cause  string `json:"cause"`
	Action string `json:"action"`
}

const (
	// StateLost is the State of partitions without any replica.
	StateLost = "lost"
	// StateUnproven is that of partitions that keep their quorum without VerdictRequest.Lost, but may lose records.
	StateUnproven = "unproven"
)
