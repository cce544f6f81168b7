package mirror

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/mirror/source"
)

// runCheck makes a dry run of a mirror's round, and reads each partition as a fetcher would.
func (s *Service) runCheck(image *catalog.Image, q *adminapi.MirrorDefineRequest, r *Report) error {
	l := &Link{Name: fmt.Sprint("check-", s.wall())}
	if _, err := s.configure(image, l, q); err != nil {
		return err
	}
	d := s.newSyncer(l)
	defer d.client.Close()
	d.dryRun = true
	at, err := d.definitions(nil)
	if err != nil {
		return err
	}
	d.noteQueueLosses(at)
	groups, err := d.sourceGroups(at, true)
	d.problem("group offsets: ", err)
	hidden, err := d.hiddenTopics(at)
	d.problem("", err)
	for _, name := range hidden {
		d.Topics[name] = hiddenText
	}
	for _, name := range d.wanted(at) {
		if err := d.tryReading(at.Topic(name).Partitions); err != nil && d.Topics[name] == "" {
			d.Topics[name] = err.Error()
		}
		r.Topics++
	}
	for _, name := range slices.Sorted(maps.Keys(d.Topics)) {
		d.Problems = append(d.Problems, fmt.Sprintf("topic %s: %s", name, d.Topics[name]))
	}
	if r.Topics == 0 {
		d.notef("no topic of the source is selected")
	}
	r.Rolling = d.checkRolling(at, groups)
	r.Problems, r.Notes, r.CopiesSettings = d.Problems, d.Notes, d.copiesSettings
	r.TopicProblems = d.Topics
	return nil
}

// tryReading reads the first batch of each partition, and its leader epochs.
func (s *syncer) tryReading(partitions []source.Partition) error {
	starts, err := s.client.Offsets(source.Earliest, partitions...)
	if err != nil {
		return err
	}
	for i, p := range partitions {
		if _, _, err := s.client.EpochEnd(p, p.Epoch); err != nil {
			return err
		}
		read := func(offset int64) error { return s.tryFetching(p, offset) }
		earliest := func() ([]int64, error) { return s.client.Offsets(source.Earliest, p) }
		if err := readAtStart(starts[i], read, earliest); err != nil {
			return err
		}
	}
	return nil
}

func (s *syncer) tryFetching(p source.Partition, offset int64) error {
	at := source.Position{Partition: p, Offset: offset, LastEpoch: -1}
	f, err := s.client.Fetch(nil, source.Limits{Bytes: 1, PartitionBytes: 1}, at)
	if err != nil {
		return err
	}
	defer f.Frame.Release()
	if d := f.Partitions[0]; d != nil {
		_, err = source.Whole(d, offset)
	} else { // throttled
		_, err = s.client.Read(p, offset, 1)
	}
	return err
}

// startAttempts limits the reads of readAtStart.
const startAttempts = 5

// readAtStart reads at a partition's log start offset. It follows that offset if the source deletes records meanwhile,
// as Kafka Streams does in its repartition topics.
func readAtStart(start int64, read func(offset int64) error, earliest func() ([]int64, error)) error {
	for attempt := 1; ; attempt++ {
		err := read(start)
		refusal, _ := errors.AsType[source.Error](err)
		if refusal.Code != wire.ErrOffsetOutOfRange || attempt == startAttempts {
			return err
		}
		starts, err := earliest()
		if err != nil {
			return err
		}
		start = starts[0]
	}
}

const hiddenText = "the source hides it from the mirror's user: grant READ and DESCRIBE_CONFIGS, or leave it out with --exclude"

// hiddenTopics returns the topics that the mirror would select if it could see them.
func (s *syncer) hiddenTopics(at *source.Cluster) ([]string, error) {
	names, known, err := s.client.HiddenTopics(at)
	if err == nil && !known {
		s.notef("it is unknown whether the source hides topics or groups from the mirror's user: that needs DESCRIBE on the cluster")
	}
	selects, _ := s.link.Selector()
	return slices.DeleteFunc(names, func(name string) bool { return !selects(name) || name == "__share_group_state" }), err
}
