package balance

import "regexp"

// ownReasons matches the reasons that the cluster gives for its own moves, here and in package store.
var ownReasons = regexp.MustCompile(`^(` +
	`broker \d+ (drains$|(was silent for|led|held|served) \d|is no longer part of the cluster$)` +
	`|the (leaders|replicas) of topic \S+ were uneven: ` +
	`|the leader was not in a preferred rack$` +
	`|two replicas were (in one rack|on one machine)$` +
	`|nobody chose a replication factor, ` +
	`|it had \d+ replicas before ` +
	`|a broker has lost its disk, and ` +
	`|of brokers .* it has lost )`)

// automatic reports whether the cluster began a move by itself. The catalog records only the reason, so any other text is taken
// for a client's, which errs on the side of leaving partitions alone.
func automatic(reason string) bool { return ownReasons.MatchString(reason) }
