package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/mirror/source"
)

// queueGroups returns, for each share group of a mirrored topic, whether the failover moves it. The copied start
// offsets name the groups if the source cannot be read.
func (f *failover) queueGroups(image *catalog.Image) map[string]bool {
	moves, names := map[string]bool{}, map[string]string{}
	for _, t := range activeTopics(image, f.link.Name) {
		names[t.ID.String()] = t.Name
	}
	starts, _ := shareStarts(image, f.link.Name)
	for _, key := range slices.Sorted(maps.Keys(starts)) {
		if topic, _, id, ok := parseShareKey(key); ok && names[topic] != "" {
			moves[id] = moves[id] || f.selects(id, names[topic])
		}
	}
	for _, g := range f.shares.sorted() {
		moves[g.ID] = moves[g.ID] || f.moves(image, g)
	}
	return moves
}

func (f *failover) moves(image *catalog.Image, g *shareGroup) bool {
	return slices.ContainsFunc(g.Topics, func(topic string) bool {
		return f.mirrored(image, topic) != nil && f.selects(g.ID, topic)
	})
}

// letterTopics returns the sorted dead letter topics of the moving share groups that the mirror copies or should copy.
func (f *failover) letterTopics() (names []string) {
	image, selects := f.settledImage(), f.selector()
	moves := f.queueGroups(image)
	for _, id := range slices.Sorted(maps.Keys(moves)) {
		name, _ := image.Configs(catalog.ResourceGroup, id).Get(config.DeadLetterTopic)
		awaited := f.at != nil && f.at.Topic(name).Err == nil && selects(name)
		if moves[id] && (awaited || f.mirrored(image, name) != nil) {
			names = append(names, name)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// selectLetterTopics adds the dead letter topics of the selected topics' share groups to the failover. While such a
// topic is a read-only mirror, a rejected job would block its key.
func (f *failover) selectLetterTopics() {
	for {
		added := slices.DeleteFunc(f.letterTopics(), f.pattern.MatchString)
		if len(added) == 0 {
			return
		}
		f.pattern = regexp.MustCompile(f.pattern.String() + "|^" + exactly(added) + "$")
	}
}

// exactly returns a regular expression for some names, which is also a topic pattern.
func exactly(names []string) string {
	var quoted []string
	for _, name := range names {
		quoted = append(quoted, regexp.QuoteMeta(name))
	}
	return "(?:" + strings.Join(quoted, "|") + ")"
}

// movingLosses describes what the moving share groups lose.
func (f *failover) movingLosses() (texts []string) {
	image, letters := f.broker.Store.Catalog(), inSorted(f.letterTopics())
	for _, g := range f.shares.sorted() {
		if f.moves(image, g) {
			texts = append(texts, f.queueLosses(g, letters)...)
		}
	}
	return texts
}

// checkQueues refuses a planned failover by which a share group would lose or reorder jobs, unless that is accepted.
// It waits instead while the cause may be a failure of this round.
func (f *failover) checkQueues(here gathered) {
	image := f.broker.Store.Catalog()
	for _, g := range f.groups {
		if g.Share && len(g.Offsets) > 0 && f.shares.mirrored[g.ID] == nil {
			f.waitf("the configs of share group %q have not been read yet", g.ID)
		}
	}
	for _, g := range f.shares.sorted() {
		if g.unread != nil && !source.IsDenied(g.unread) && f.moves(image, g) {
			f.waitf("%s", unreadText(g))
			return
		}
	}
	if f.settingsFailure != nil && len(f.shares.mirrored) > 0 {
		f.waitf("%s%v", settingsProblem, f.settingsFailure)
		return
	}
	f.losses = slices.Concat(f.movingLosses(), f.skippedJobs(image, here), f.sharedLetters(image))
	if len(f.losses) == 0 || f.request.AcceptLoss {
		return
	}
	shown := f.losses[:min(len(f.losses), 3)]
	text := strings.Join(shown, "; ")
	if more := len(f.losses) - len(shown); more > 0 {
		text += fmt.Sprintf("; --dry-run lists %d more", more)
	}
	f.refusal = errors.New("the failover is refused unless you add --accept-loss: " + text)
	f.waitf("%v", f.refusal)
}

// skippedJobs describes the moving groups that would begin after the jobs of a partition. Kafka reports no start
// offset before the first acknowledgement, although the group may have jobs to do.
func (f *failover) skippedJobs(image *catalog.Image, here gathered) (texts []string) {
	const reset = "share.auto.offset.reset"
	for _, g := range f.shares.sorted() {
		from := f.broker.Layers(image).Group(f.settledImage().Configs(catalog.ResourceGroup, g.ID)).String(reset)
		if f.millrace || g.unread != nil || from != "latest" {
			continue
		}
		for _, name := range g.Topics {
			t := f.mirrored(image, name)
			if t == nil || !f.selects(g.ID, name) {
				continue
			}
			unstarted := func(p PartitionStatus) bool {
				at := []source.Offset{{Topic: name, Partition: p.Partition}}
				return p.End > p.Start && !hasAnyPartition(g.Offsets, at)
			}
			if slices.ContainsFunc(here.topic(t).Partitions, unstarted) {
				texts = append(texts, fmt.Sprintf("share group %q has no start offset in a partition of %s, and "+
					"would skip its jobs: reset its offsets at the source, or set %s=earliest", g.ID, name, reset))
			}
		}
	}
	return texts
}

// sharedLetters describes the queues that stay at the source, and whose dead letter topic would fail over although
// the operator has not named it.
func (f *failover) sharedLetters(image *catalog.Image) (texts []string) {
	named, _ := adminapi.NameFilter(cmp.Or(f.request.Topics, f.link.Topics), "")
	implied := f.letterTopics()
	if f.request.Groups == "" {
		implied = slices.DeleteFunc(implied, named)
	}
	if len(implied) == 0 {
		return nil
	}
	for _, g := range append(f.shares.sorted(), f.describeShareGroups(f.shares.others)...) {
		stays := func(topic string) bool {
			moves := f.mirrored(image, topic) != nil && f.selects(g.ID, topic)
			return !moves && !slices.Contains(f.link.FailedOver, topic)
		}
		if i := slices.IndexFunc(g.Topics, stays); i >= 0 && slices.Contains(implied, g.letterTopic()) {
			texts = append(texts, fmt.Sprintf("share group %q stays at the source for topic %s, but its dead letter "+
				"topic %s fails over: move them together", g.ID, g.Topics[i], g.letterTopic()))
		}
	}
	return texts
}

// moveLetterTopics fails over the dead letter topics of share groups that move before their topics.
func (f *failover) moveLetterTopics() error {
	names := f.letterTopics()
	if len(names) == 0 {
		return nil
	}
	q := &adminapi.MirrorFailoverRequest{Planned: true, NoFence: f.request.NoFence, AcceptLoss: f.request.AcceptLoss}
	q.Topics = exactly(names)
	letters, err := f.newFailover(f.link, q)
	if err != nil {
		return err
	}
	defer letters.client.Close()
	err = letters.asPlanned()
	f.refusal = letters.refusal
	for _, why := range letters.result.Waiting {
		f.waitf("the dead letter topics fail over first: %s", why)
	}
	if err != nil || len(f.result.Waiting) > 0 {
		return err
	}
	f.result.Notes = append(f.result.Notes, "these dead letter topics have failed over too: "+strings.Join(names, ", "))
	return f.reload()
}
