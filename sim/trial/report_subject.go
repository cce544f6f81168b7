package trial

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"millrace/node"
	"millrace/node/catalog"
	"millrace/sim/story"
)

// namePattern matches the names of nodes, topics, partitions and groups.
var namePattern = regexp.MustCompile(`\w+(?:[.-]+\w+)*`)

// namesIn returns the words of a failure's first line. Further lines are details, such as a history or a stack.
func namesIn(message string) []string {
	line, _, _ := strings.Cut(message, "\n")
	return namePattern.FindAllString(line, -1)
}

// clustersByRelevance returns the brokers of each cluster. The first is the cluster that the message names, or else the
// one that last responded to the failed task, or else the main cluster. The others follow, newest first.
func (t *trial) clustersByRelevance(message string) [][]*broker {
	clusters := [][]*broker{t.brokers}
	for _, s := range slices.Backward(t.diagnostics.sites) {
		clusters = append(clusters, s.own)
	}
	names := namesIn(message)
	if responses := t.diagnostics.responses[t.diagnostics.failedTask]; len(responses) > 0 {
		names = append(names, responses[len(responses)-1].node())
	}
	for _, name := range names {
		for i, brokers := range clusters {
			if slices.ContainsFunc(brokers, func(b *broker) bool { return b.node.Name() == name }) {
				return slices.Concat(clusters[i:i+1], clusters[:i], clusters[i+1:])
			}
		}
	}
	return clusters
}

// newestMetadata returns the latest cluster metadata that any of the brokers has applied, even one that is now down.
func newestMetadata(brokers []*broker) *catalog.Image {
	newest := &catalog.Image{}
	for _, b := range brokers {
		if b.running != nil && node.Newest(b.running).Index > newest.Index {
			newest = node.Newest(b.running)
		}
	}
	return newest
}

// clusterPartition is a partition of one of the run's clusters.
type clusterPartition struct {
	brokers []*broker
	image   *catalog.Image
	topic   *catalog.Topic
	index   int32
}

func (p clusterPartition) String() string { return fmt.Sprint(p.topic.Name, "-", p.index) }

// partitionsOf lists the partitions of clusters.
func partitionsOf(clusters ...[]*broker) (all []clusterPartition) {
	for _, brokers := range clusters {
		image := newestMetadata(brokers)
		for _, topic := range image.Topics.All {
			for i := range topic.Partitions {
				all = append(all, clusterPartition{brokers, image, topic, int32(i)})
			}
		}
	}
	return all
}

// partitionClue is one way to recognize the partition concerned. reason is empty if the message names the partition.
type partitionClue struct {
	reason  string
	matches func(clusterPartition) bool
}

// partitionClues returns the clues to a failure's partition, the most reliable first. They come from the message and
// the responses, so a check needs no code for its report.
func (t *trial) partitionClues(r *story.Report) (clues []partitionClue) {
	add := func(reason string, matches func(clusterPartition) bool) {
		clues = append(clues, partitionClue{reason, matches})
	}
	names := namesIn(r.Message)
	for _, name := range names {
		add("", func(p clusterPartition) bool {
			return name == p.String() || name == fmt.Sprintf("%x-%d", p.topic.ID[:], p.index) // as in a file's path
		})
	}
	for _, task := range t.tasksConcerned(r) {
		if e, ok := t.lastError(task); ok {
			add("from the last error of "+task, func(p clusterPartition) bool {
				return p.index == e.partition && (p.topic.Name == e.topic || p.topic.ID == catalog.ID(e.topicID))
			})
		}
	}
	add("the message names its topic", func(p clusterPartition) bool { return slices.Contains(names, p.topic.Name) })
	if stalled(r) {
		add("the first without a leader", clusterPartition.leaderless)
		add("the first that is being reassigned", func(p clusterPartition) bool { return p.reassignment() != nil })
	}
	return clues
}

// partitionSections describes the partition concerned, and one with its name in another cluster, such as its mirror.
func (t *trial) partitionSections(r *story.Report) []story.Section {
	all := partitionsOf(t.clustersByRelevance(r.Message)...)
	for _, clue := range t.partitionClues(r) {
		i := slices.IndexFunc(all, clue.matches)
		if i < 0 {
			continue
		}
		sections := []story.Section{all[i].section(clue.reason)}
		if all[i].brokers[0].siteConfig == nil { // the main cluster copies from no other
			return sections
		}
		for _, other := range all[i+1:] {
			if other.String() == all[i].String() && slices.ContainsFunc(other.brokers, (*broker).up) {
				return append(sections, other.section("in another cluster"))
			}
		}
		return sections
	}
	return nil
}

// groupConcerned returns the group that a message names after the word "group", or "". The name must be that of a
// group in the cluster, or be followed by a colon or a comma.
func groupConcerned(message string, brokers []*broker) string {
	if strings.HasPrefix(message, "streams group") {
		return streamsGroup
	}
	names := namesIn(message)
	for i := 1; i < len(names); i++ {
		if names[i-1] != "group" {
			continue
		}
		name := names[i]
		known := slices.ContainsFunc(brokers, func(b *broker) bool { return b.describeGroup(name) != nil })
		if known || strings.Contains(message, "group "+name+":") || strings.Contains(message, "group "+name+",") {
			return name
		}
	}
	return ""
}
