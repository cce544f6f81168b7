package mirror

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
)

// lostRecords returns a problem for each topic with records that were set aside.
func lostRecords(image *catalog.Image) (all []health.Problem) {
	image.Topics.From(adminapi.LostPrefix, func(_ ordered.String, t *catalog.Topic) bool {
		rest, isLost := strings.CutPrefix(t.Name, adminapi.LostPrefix)
		if !isLost {
			return false
		}
		// An outdated copy has no record to restore.
		if label, _, _ := strings.Cut(rest, "."); strings.HasSuffix(label, replacedSuffix) {
			return true
		}
		if x := image.Importing(t.ID); x != nil && x.Kind == catalog.Truncated {
			message := fmt.Sprintf("mirror %s has set records aside in topic %s", x.Mirror, t.Name)
			all = append(all, health.MirrorLostRecords.Problem(health.Subject{Mirror: x.Mirror, Topic: t.Name}, message))
		}
		return true
	})
	return all
}

func (s *Service) ownProblems(*catalog.Image) (all []health.Problem) {
	if !s.tasks.Used() {
		return nil
	}
	for _, r := range s.runners.Load().All {
		all = append(all, s.localStatus(&r.name).problems(r.name)...)
	}
	return all
}

// problems returns the paused topics of which a broker leads partitions and, for the active controller, the result of its last round.
func (b brokerStatus) problems(mirror string) (all []health.Problem) {
	all = b.migrationProblems(mirror)
	paused := func(topic, reason string) {
		message := fmt.Sprintf("topic %s of mirror %s is paused", topic, mirror)
		all = append(all, health.MirrorPaused.Because(health.Subject{Mirror: mirror, Topic: topic}, message, reason))
	}
	for _, t := range b.Topics {
		if i := slices.IndexFunc(t.Partitions, func(p PartitionStatus) bool { return p.Paused }); i >= 0 {
			paused(t.Name, t.Partitions[i].Reason)
		}
	}
	synced := b.Synced
	if synced == nil {
		return all
	}
	for _, name := range synced.Deleted {
		paused(name, sourceDeletedText)
	}
	incomplete := func(topic, what, reason string) {
		message := fmt.Sprintf("mirror %s cannot copy %s", mirror, what)
		all = append(all, health.MirrorPaused.Because(health.Subject{Mirror: mirror, Topic: topic}, message, reason))
	}
	for _, name := range slices.Sorted(maps.Keys(synced.Topics)) {
		if synced.Late[name] == 0 { // otherwise the text describes the late writes
			incomplete(name, "the topic "+name+" or its configs", synced.Topics[name])
		}
	}
	for _, reason := range synced.Problems {
		incomplete("", "everything", reason)
	}
	return append(all, synced.lateProblems(mirror)...)
}

func (s *syncStatus) lateProblems(mirror string) (all []health.Problem) {
	for _, name := range slices.Sorted(maps.Keys(s.Late)) {
		if s.Late[name] > 0 {
			all = append(all, health.MirrorLateWrites.Problem(health.Subject{Mirror: mirror, Topic: name}, "topic "+name+": "+s.lateReason(mirror, name)))
		}
	}
	if s.Unwatched != "" {
		message := fmt.Sprintf("it is unknown whether the source of mirror %s has taken writes since the failover", mirror)
		all = append(all, health.MirrorUnwatched.Because(health.Subject{Mirror: mirror}, message, s.Unwatched))
	}
	return all
}
