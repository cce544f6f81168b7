package health

import "slices"

// ListOfflineOnce takes those partitions out of the general problem "no leader" for which a broker reports the reason,
// as after a dropped write. replicas returns the brokers of a partition.
func (h *Check) ListOfflineOnce(replicas func(TopicPartition) []int32) {
	general := slices.IndexFunc(h.Problems, func(p Problem) bool {
		return Offline.Is(p) && p.Subject.Broker == nil && p.Partitions == len(h.leaderless)
	})
	if general < 0 {
		return
	}
	var explaining []int32
	for _, p := range h.Problems {
		if Offline.Is(p) && p.Subject.Broker != nil && h.coversItsBroker(p, replicas) {
			explaining = append(explaining, *p.Subject.Broker)
		}
	}
	if len(explaining) == 0 {
		return
	}
	var rest []Problem
	for _, name := range h.leaderless {
		if !slices.ContainsFunc(replicas(name), func(node int32) bool { return slices.Contains(explaining, node) }) {
			name.AddTo(&rest, offline)
		}
	}
	h.Problems = slices.Replace(h.Problems, general, general+1, rest...)
}

// coversItsBroker reports whether a broker's problem is about all offline partitions with a replica on that broker. A
// problem has only a count and examples, so the partitions of a smaller one are unknown.
func (h *Check) coversItsBroker(p Problem, replicas func(TopicPartition) []int32) bool {
	var hosted []string
	for _, name := range h.leaderless {
		if slices.Contains(replicas(name), *p.Subject.Broker) {
			hosted = append(hosted, name.label())
		}
	}
	isOther := func(example string) bool { return !slices.Contains(hosted, example) }
	return p.Partitions == len(hosted) && !slices.ContainsFunc(p.Examples, isOther)
}
