package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

func lateText(mirror string, offsets int64) string {
	return fmt.Sprintf("the source has %d offsets that were not copied before the failover: stop its producers, "+
		"and run `millrace mirror fetch-late %s`", offsets, mirror)
}

// lateReason describes the late writes of a topic, with the remedy.
func (s *syncStatus) lateReason(mirror, topic string) string {
	if s.TopicCodes[topic] == codeRewritten {
		return s.Topics[topic]
	}
	return lateText(mirror, s.Late[topic])
}

// watched is a topic that has failed over, with the partitions of its source and their ends.
type watched struct {
	topic      *catalog.Topic
	cutover    *cutover
	partitions []source.Partition
	ends       []int64
}

// watchedTopics reads the source's ends of some sorted topics. One that the source has deleted or has taken back gets no
// partitions, and one about which nothing is known is left out.
func (s *syncer) watchedTopics(names []string) (all []watched, _ error) {
	at, err := s.client.Metadata(names)
	if err == nil {
		err = s.readHistory(names)
	}
	if err != nil {
		return nil, err
	}
	image := s.broker.Store.Catalog()
	var partitions []source.Partition
	for t, x := range topicsOf(image, s.link.Name) {
		_, failedOver := slices.BinarySearch(names, t.Name)
		if !failedOver || x.Active {
			continue
		}
		w := watched{topic: t, cutover: cutoverOf(image, t.ID)}
		there := at.Topic(t.Name)
		switch sourceStateOf(x.Owner, w.cutover, s.history.Topics[t.Name], there) {
		case sourceUnknown:
			continue
		case sourceRecreated:
			s.notef("topic %s was created again at the source, perhaps by a client that is still there", t.Name)
			continue
		case sourceComparable:
			w.partitions = there.Partitions
		}
		all = append(all, w)
		partitions = append(partitions, w.partitions...)
	}
	ends, err := s.client.Offsets(source.Latest, partitions...)
	if err != nil {
		return nil, err
	}
	for i, w := range all {
		all[i].ends = ends[:len(w.partitions)]
		ends = ends[len(w.partitions):]
		if s.link.RollingSince == 0 {
			continue
		}
		if err := s.skipStrays(&all[i]); err != nil {
			s.notef("topic %s: its late writes may include some that were retried here: %v", w.topic.Name, err)
		}
	}
	return all, nil
}

// sourceState says whether the source of a topic that has failed over can be searched for late writes.
type sourceState int

const (
	// sourceComparable means that every offset of the source beyond the cutover is a late write.
	sourceComparable sourceState = iota
	// sourceWithoutLateWrites means that the source has deleted the topic, mirrors it, or owns it again.
	sourceWithoutLateWrites
	sourceRecreated
	sourceUnknown
)

func sourceStateOf(owner catalog.Ownership, c *cutover, theirs adminapi.MirrorTopicHistory, there source.Topic) sourceState {
	returned := owner.Fenced || theirs.Owner.Failovers > owner.Failovers
	recorded := c.version != 0 && !slices.Contains(c.Ends, -1)
	switch {
	case returned, theirs.Mirroring, source.IsAbsent(there.Err):
		return sourceWithoutLateWrites
	case !recorded, there.Err != nil:
		return sourceUnknown
	case recreated(&catalog.Import{Source: c.Source}, there):
		return sourceRecreated
	}
	return sourceComparable
}

// unfetchedRange returns the first offset of a partition's source that is not in this cluster, and the lowest offset at which a
// transaction that is open there may begin. Only the failover has cut through transactions: a fetch ends at a stable offset.
func unfetchedRange(c adminapi.MirrorCutover, index int32) (from, open int64) {
	from = offsetAt(c.Fetched, index)
	if from > offsetAt(c.Ends, index) {
		return from, from
	}
	return from, offsetAt(c.Stable, index)
}

// late returns the number of offsets that only the source has.
func (w *watched) late() (offsets int64) {
	for index, end := range w.ends {
		offsets += max(end-offsetAt(w.cutover.Fetched, int32(index)), 0)
	}
	return offsets
}

// watch looks for records at the source of the topics that have failed over.
func (s *syncer) watch() {
	if len(s.link.FailedOver) == 0 {
		return
	}
	all, err := s.watchedTopics(s.link.FailedOver)
	if err == nil && s.link.Ended {
		err = s.noteUncopied()
	}
	late := map[string]int64{}
	if err != nil {
		s.Unwatched = err.Error()
		s.notef("the source cannot be watched for late writes: %v", err)
		maps.Copy(late, s.Late)
		maps.DeleteFunc(late, func(_ string, offsets int64) bool { return offsets == 0 })
	} else {
		s.watchReaders(all)
	}
	for _, w := range all {
		name := w.topic.Name
		late[name] = w.late()
		if late[name] == 0 {
			late[name] = s.watchRewrites(&w)
		}
		if late[name] > 0 && s.Late[name] == 0 {
			s.broker.Host.Log.Warn("the source has records of a topic that has failed over", "mirror", s.link.Name, "topic", name)
		}
	}
	s.Late = late
}

// noteUncopied names the selected topics that a mirror which has ended will never copy.
func (s *syncer) noteUncopied() error {
	at, err := s.client.Metadata(nil)
	if err != nil {
		return err
	}
	for _, name := range s.wanted(at) {
		if _, exists := s.broker.Store.Catalog().Topic(name); !exists {
			s.notef("topic %s exists only at the source: another mirror with --topics can copy it", name)
		}
	}
	return nil
}

// runFetchLate copies the source's late records to lost topics.
func (s *Service) runFetchLate(image *catalog.Image, q *adminapi.MirrorTopicsRequest, report *Report) error {
	selects, invalid := adminapi.NameFilter(q.Topics, "")
	l, err := linkOf(image, q.Name)
	if err = cmp.Or(invalid, err); err != nil {
		return err
	}
	if !slices.ContainsFunc(l.FailedOver, selects) {
		return fmt.Errorf("no such topic of mirror %s has failed over", l.Name)
	}
	d := s.newSyncer(l)
	defer d.client.Close()
	names := slices.DeleteFunc(slices.Clone(l.FailedOver), func(name string) bool {
		return !selects(name) && name != catalog.SchemasTopic // the selected records may have late schemas
	})
	all, err := d.watchedTopics(names)
	if err != nil {
		return err
	}
	for _, name := range names {
		i := slices.IndexFunc(all, func(w watched) bool { return w.topic.Name == name })
		switch {
		case i < 0:
			d.notef("topic %s cannot be compared with the source", name)
		default:
			fetched, err := d.fetchIfContinued(&all[i], image.ImportOf(all[i].topic.ID).Number)
			if err != nil {
				return fmt.Errorf("topic %s: %w", name, err)
			}
			if fetched {
				report.Topics++
			}
		}
	}
	report.Notes = d.Notes
	return nil
}

func (s *syncer) fetchIfContinued(w *watched, number uint64) (fetched bool, _ error) {
	why, err := s.whyNotContinued(w)
	if why != "" {
		s.notef("topic %s was restored or replaced at the source (%s): a failback there sets aside what only it has", w.topic.Name, why)
	}
	if err != nil || why != "" || w.late() == 0 {
		return false, err
	}
	return true, s.fetchLate(w, number)
}

func (s *syncer) fetchLate(w *watched, number uint64) error {
	r, err := s.runnerOf(s.link)
	if err != nil {
		return err
	}
	stable, err := s.client.Offsets(source.Stable, w.partitions...)
	if err != nil {
		return err
	}
	starts, err := s.client.Offsets(source.Earliest, w.partitions...)
	if err != nil {
		return err
	}
	if !slices.Equal(stable, w.ends) {
		return errors.New("the source is still written, or has an open transaction: stop its producers")
	}
	lost, err := r.lostTopic(w.topic, fmt.Sprint(number), len(w.partitions))
	if err != nil {
		return err
	}
	for i, p := range w.partitions {
		from, open := unfetchedRange(w.cutover.MirrorCutover, p.Index)
		if from >= w.ends[i] {
			continue
		}
		to := partition.ID{Topic: lost, Index: p.Index}
		if err := r.save(sourceLog{r, s.client, p}.scan, to, max(open, starts[i]), max(from, starts[i]), w.ends[i]); err != nil {
			return err
		}
		if from < starts[i] {
			s.notef("%s:%d: the source has deleted offsets %d to %d", p.Topic, p.Index, from, starts[i]-1)
		}
	}
	w.cutover.Fetched = w.ends
	return s.change(w.cutover.command())
}
