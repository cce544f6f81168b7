package topology

import (
	"fmt"
	"slices"
	"strings"
)

// deriveCounts returns the partition counts of the source topics and of the repartition topics. A repartition topic that no source
// reaches is left out. subs are in the order of their ids.
func deriveCounts(subs []subtopology, partitions func(string) int32) map[string]int32 {
	readers, writers := map[string][]int{}, map[string][]int{}
	for i, s := range subs {
		for _, name := range inputs(s) {
			readers[name] = append(readers[name], i)
		}
		for _, name := range s.RepartitionSinkTopics {
			writers[name] = append(writers[name], i)
		}
	}
	counts := map[string]int32{}
	widest := make([]int32, len(subs)) // the largest count so far among each subtopology's inputs
	decide := func(name string, n int32) {
		if counts[name] != 0 || n == 0 {
			return
		}
		counts[name] = n
		for _, i := range readers[name] {
			widest[i] = max(widest[i], n)
		}
	}
	for _, s := range subs {
		for _, name := range s.SourceTopics {
			decide(name, partitions(name))
		}
		for _, topic := range s.RepartitionSourceTopics {
			decide(topic.Name, topic.Partitions)
		}
	}
	done := make([]bool, len(subs))
	for progress := true; progress; {
		progress = false
		for i := range subs {
			if done[i] || widest[i] == 0 {
				continue
			}
			done[i], progress = true, true
			for _, name := range subs[i].RepartitionSinkTopics {
				var n int32
				for _, writer := range writers[name] {
					n = max(n, widest[writer])
				}
				delete(writers, name)
				decide(name, n)
			}
		}
	}
	return counts
}

// copartition gives the repartition topics of each copartition group the group's count. It returns why a group cannot have a
// common count, or "".
func copartition(subs []subtopology, counts map[string]int32) string {
	for _, s := range subs {
		for _, g := range s.CopartitionGroups {
			var sources, fixed, flexible []string
			for _, i := range g.SourceTopics {
				sources = append(sources, s.SourceTopics[i])
			}
			for _, i := range g.RepartitionSourceTopics {
				if topic := s.RepartitionSourceTopics[i]; topic.Partitions != 0 {
					fixed = append(fixed, topic.Name)
				} else {
					flexible = append(flexible, topic.Name)
				}
			}
			if why := align(sources, fixed, flexible, counts); why != "" {
				return why
			}
		}
	}
	return ""
}

// align aligns one group. The source topics decide its count, or else the repartition topics with a fixed count, or else the widest.
func align(sources, fixed, flexible []string, counts map[string]int32) string {
	deciding := sources
	if len(deciding) == 0 {
		deciding = fixed
	}
	var n int32
	if len(deciding) > 0 {
		n = counts[deciding[0]]
	} else {
		for _, name := range flexible {
			n = max(n, counts[name])
		}
	}
	differs := func(name string) bool { return counts[name] != n }
	if slices.ContainsFunc(deciding, differs) {
		var parts []string
		deciding = sortedSet(deciding)
		for _, name := range deciding[:min(len(deciding), maxListed)] {
			parts = append(parts, fmt.Sprint(name, "=", counts[name]))
		}
		return "Following topics do not have the same number of partitions: [{" + strings.Join(parts, ", ") + "}]"
	}
	if i := slices.IndexFunc(fixed, differs); i >= 0 {
		return fmt.Sprintf("Number of partitions [%d] of repartition topic [%s] doesn't match number of partitions [%d] of the source topic.", counts[fixed[i]], fixed[i], n)
	}
	for _, name := range flexible {
		counts[name] = n
	}
	return ""
}
