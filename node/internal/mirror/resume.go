package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
)

// resumption accepts the source as it is now for the paused topics: its ids, and the loss of the records that it lacks.
type resumption struct {
	*preview
	// otherCluster means that the source has a new cluster id.
	otherCluster bool
	// resumed are the topics that continue. recreated is the error of one that cannot.
	resumed   []*catalog.Topic
	recreated error
}

func (s *Service) runResume(image *catalog.Image, q *adminapi.MirrorResumeRequest, report *Report) error {
	l, err := activeLink(image, q.Name)
	if err != nil {
		return err
	}
	pattern, err := adminapi.CompileTopicPattern(cmp.Or(q.Topics, "*"))
	if err != nil {
		return err
	}
	client := s.anyCluster(l.Source)
	defer client.Close()
	at, err := client.Metadata(nil)
	if err != nil || at.ID == image.ClusterID {
		return cmp.Or(err, errors.New("the source's address leads to this cluster"))
	}
	r := &resumption{otherCluster: at.ID != l.Source.ClusterID}
	l.Source.ClusterID = at.ID
	r.preview = newPreview(s.newSyncer(l), image, at)
	defer r.client.Close()
	removedID := l.RemovedSchemaID
	err = r.plan(pattern)
	if err == nil {
		err = r.approve(q.Accept, q.DryRun)
	}
	r.report(report)
	report.Topics = len(r.resumed)
	if err == nil && !q.DryRun {
		err = r.carryOut(r.otherCluster || l.RemovedSchemaID != removedID)
	}
	return cmp.Or(err, r.recreated)
}

// plan selects the topics, and previews their losses.
func (r *resumption) plan(pattern *regexp.Regexp) error {
	here, all := r.gather(r.link.Name), activeTopics(r.image, r.link.Name)
	for _, t := range all {
		there := r.at.Topic(t.Name)
		paused := slices.ContainsFunc(here.topic(t).Partitions, func(p PartitionStatus) bool { return !p.Matched })
		switch {
		case there.Err != nil || !pattern.MatchString(t.Name):
		case !paused && !r.otherCluster:
		case recreated(r.image.Importing(t.ID), there) && !r.otherCluster:
			r.recreated = fmt.Errorf("topic %s: %w", t.Name, errRecreated)
		default:
			r.resumed = append(r.resumed, t)
		}
	}
	judged := r.resumed
	if r.otherCluster { // its users, ACLs and offsets are followed whichever topics are selected
		judged = all
	} else if len(judged) == 0 {
		return nil
	}
	if err := r.readHistory(namesOf(judged)); err != nil {
		return err
	}
	r.compareTopics(judged)
	r.addOutdated(here)
	if err := r.addRecords(r.resumed, false); err != nil {
		return err
	}
	r.addOffsets(r.mirroredOffsets(), false)
	if err := r.simulate(func(s *syncer) error { return s.copyACLs(r.at) }); err != nil {
		r.notef("the ACLs that are removed are not listed: %v", err)
	}
	return r.addSettings(r.image)
}

// addOutdated lists the partitions that are copied again because they have missed tombstones or markers.
func (r *resumption) addOutdated(here gathered) {
	for _, t := range r.resumed {
		for _, p := range here.topic(t).Partitions {
			if p.ReasonCode == codeOutdated {
				r.result.Replaced = append(r.result.Replaced, adminapi.MirrorCut{Topic: t.Name, Partition: p.Partition, Start: p.Start, End: p.End})
			}
		}
	}
}

// mirroredOffsets returns the groups' offsets in the resumed topics.
func (r *resumption) mirroredOffsets() []ownedOffset {
	found, err := r.askCoordinators(followRequest{DryRun: true})
	if err != nil {
		r.notef("not every group whose offsets are replaced is listed: %v", err)
	}
	names := namesOf(r.resumed)
	return slices.DeleteFunc(found.Offsets, func(o ownedOffset) bool { return !slices.Contains(names, o.Topic) })
}

func (r *resumption) carryOut(linkChanged bool) error {
	if replaced := r.recordReplaced(r.resumed); len(replaced) > 0 {
		if err := r.broker.Change(catalog.Atomic{Commands: replaced}); err != nil {
			return err
		}
	}
	for _, t := range r.resumed {
		c := catalog.BeginImport{Topic: catalog.CreateTopic{ID: t.ID}, Import: *r.image.Importing(t.ID)}
		c.Import.Source, c.Import.MayTruncate = r.at.Topic(t.Name).ID, true
		if err := r.broker.Change(c); err != nil {
			return err
		}
	}
	if !linkChanged {
		return nil
	}
	return r.broker.Change(r.link.command())
}
