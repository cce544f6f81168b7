package adminapi

// RecoveryRequest asks ElectLeaders, in JSON, to recover partitions that have lost their quorum.
type RecoveryRequest struct {
	// Lost are the brokers whose disks are permanently lost.
	Lost []int32 `json:"lost"`
	// Do declares those disks lost and recovers the partitions. Without it the request is a dry run.
	Do bool `json:"do"`
	// Offsets asks for StrandedShard.LostFrom.
	Offsets bool `json:"offsets,omitempty"`
	// Verify has the survivors read their segments first, for at most a third of the request's timeout.
	Verify bool `json:"verify,omitempty"`
}

// RecoveryResult is the response to a RecoveryRequest.
type RecoveryResult struct {
	// Refusal is the reason if nothing was done.
	Refusal string          `json:"refusal,omitempty"`
	Shards  []StrandedShard `json:"shards"`
}

// StrandedShard is a set of partitions with the same replicas that has lost its quorum.
type StrandedShard struct {
	Partitions []string `json:"partitions"`
	Missing    []int32  `json:"missing"`
	// Best is the broker whose log is kept, or -1 if no replica survives.
	Best  int32 `json:"best"`
	Clean bool  `json:"clean"`
	// Verified means that Best has just read all its local segments. Otherwise it may have corrupt records that Clean,
	// LostFrom and Losses do not account for.
	Verified bool `json:"verified"`
	// Lost describes what that log may lack.
	Lost string `json:"lost,omitempty"`
	// LostFrom has, for each of Partitions, the first offset that may be lost. It is empty if the survivor could not be asked.
	LostFrom []int64 `json:"lostFrom,omitempty"`
	// Losses has, for each of Partitions, the offsets that may be lost. It is empty where LostFrom is.
	Losses []PartitionLoss `json:"losses,omitempty"`
	// WaitsFor are the brokers that are down but not declared lost, and may have records that Best lacks. The
	// partitions are recovered only if there is none.
	WaitsFor []int32 `json:"waitsFor,omitempty"`
	// Waiting is the number of partitions that have no leader yet.
	Waiting int `json:"waiting"`
}

// PartitionLoss has the offsets of a partition that a recovery may lose.
type PartitionLoss struct {
	// Holes are corrupt or missing on the survivor.
	Holes []Offsets `json:"holes,omitempty"`
	// From is the offset from which all records may be lost. It is nil if the survivor provably has the newest ones.
	From *int64 `json:"from,omitempty"`
}
