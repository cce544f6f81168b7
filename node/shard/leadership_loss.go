package shard

import "time"

// LossCause is why a replica has lost the leadership of its shard.
type LossCause uint8

// The causes of a lost leadership.
const (
	// LostByTransfer is a call of Shard.Transfer: for the preferred leader, a demotion, a full disk or a shutdown.
	LostByTransfer LossCause = iota
	// LostByStalledDisk and LostByMissingRecords are transfers that the replica itself has begun.
	LostByStalledDisk
	LostByMissingRecords
	// LostByWithdrawal means that the replica has retired, was fenced, or has left the shard's voters.
	LostByWithdrawal
	// LostByNoQuorum means that no majority has responded for an election timeout.
	LostByNoQuorum
	// LostByElection means that a peer has begun a later term, as when it has missed this leader's heartbeats.
	LostByElection
	lossCauses
)

// String returns the label of a LossCause in metrics and log lines.
func (c LossCause) String() string {
	return [...]string{"transfer", "stalled_disk", "missing_records", "withdrawal", "no_quorum", "election"}[c]
}

const (
	// transferEffectTicks is for how long after its start a transfer explains a lost leadership. The target may
	// campaign after the leader has given the transfer up.
	transferEffectTicks = 2 * electionTicks
	// lossLogEvery is the minimum time between two log lines of a node about leaderships that were lost unexpectedly.
	lossLogEvery = 10 * time.Second
)

// attemptedTransfer is when and why a leader has begun to transfer its leadership.
type attemptedTransfer struct {
	term  uint64
	tick  int
	cause LossCause
}

// lossCause returns why Raft has just ended this replica's leadership of a term.
func (r *replica) lossCause(term uint64) LossCause {
	transfer := r.lastTransfer
	if r.term > term && transfer.term == term && r.ticks-transfer.tick <= transferEffectTicks {
		return transfer.cause
	}
	if r.term > term {
		return LostByElection
	}
	if _, member := r.node.Status().Config.Voters.IDs()[r.o.Replica]; !member {
		return LostByWithdrawal
	}
	return LostByNoQuorum
}

// countLoss counts a lost leadership, and logs it if nobody has asked for it.
func (r *replica) countLoss(cause LossCause) {
	m := r.o.Metrics
	m.Lost.Add(1)
	m.LostBy[cause].Add(1)
	if cause != LostByNoQuorum && cause != LostByElection {
		return
	}
	now := r.host.Clock.Now()
	if now < *m.nextLossLog.Load() {
		return
	}
	m.nextLossLog.Store(new(now.Add(lossLogEvery)))
	r.host.Log.Warn("lost a leadership without a transfer", "shard", r.id, "cause", cause.String(),
		"total", m.LostBy[LostByNoQuorum].Load()+m.LostBy[LostByElection].Load(),
		"remedy", "look for a broker that is down, paused or short of CPU, and for a slow network between the brokers")
}
