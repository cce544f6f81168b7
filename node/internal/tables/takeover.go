package tables

import (
	"errors"
	"fmt"
	"time"

	"millrace/internal/base/tasks"
	"millrace/internal/table/iceberg"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/copyguard"
	"millrace/node/internal/tables/commit"
)

// retiredSequence is the heartbeat of an owner from which a table was taken. No cluster reaches it, so that owner's
// tables all pause, and it deletes no file that the successor needs.
const retiredSequence = 1 << 62

// takeOver continues a table with this cluster's rows, after another copy of the cluster has paused it. It changes
// nothing until it has found that copy stopped, and the rows intact.
func (s *Service) takeOver(topic *catalog.Topic) error {
	if err := s.checkWritable(); err != nil {
		return err
	}
	_, recorded, _, err := s.owner.compare()
	copied := pauseReason(err) == copiedCluster
	if err != nil && !copied {
		return err
	}
	_, state, err := s.loadAny(topic, recorded.Owner)
	if errors.Is(err, iceberg.ErrNotFound) { // the next round creates it, once this cluster is an owner
		return s.owner.separateIfCopy()
	}
	if err != nil {
		return onlyRebuild(topic, err)
	}
	previous := state.Metadata.Properties[commit.OwnerKey]
	if previous == recorded.Owner && !copied {
		return nil
	}
	if err := s.owner.awaitStopped(previous); err != nil {
		return err
	}
	table, state, err := s.loadAny(topic, recorded.Owner)
	if err != nil {
		return onlyRebuild(topic, err)
	}
	kept, err := s.snapshotToKeep(topic, table, state)
	if err != nil {
		return err
	}
	owner, err := s.owner.succeed(previous)
	if err != nil {
		return err
	}
	if s.backend.Catalog != nil {
		return s.tableOf(topic, owner).RollBack(state, kept)
	}
	return s.registerSuccessor(topic.Name, table, state, owner)
}

func (s *Service) tableOf(topic *catalog.Topic, owner string) *commit.Table {
	return commit.New(s.env(), s.identifier(topic.Name), commit.Source{Owner: owner, TopicID: topic.ID.String()})
}

func (s *Service) loadAny(topic *catalog.Topic, owner string) (*commit.Table, *commit.State, error) {
	table := s.tableOf(topic, owner)
	state, err := table.LoadAny()
	return table, state, err
}

// onlyRebuild adds the remaining way out to an error that a retry does not help with.
func onlyRebuild(topic *catalog.Topic, err error) error {
	if pauseReason(err) == "" && !errors.Is(err, host.ErrNotExist) {
		return err
	}
	return fmt.Errorf("%w; only `millrace table rebuild %s --take-over` can continue, from the log", err, topic.Name)
}

// snapshotToKeep returns the snapshot from which this cluster continues. The built-in catalog has only its own commits.
func (s *Service) snapshotToKeep(topic *catalog.Topic, table *commit.Table, state *commit.State) (iceberg.Snapshot, error) {
	kept, exists := state.Metadata.Head()
	if !exists {
		return kept, nil
	}
	if s.backend.Catalog != nil {
		logs, err := s.logsOf(topic)
		if err != nil {
			return kept, err
		}
		if kept, err = table.LastInCommon(state, logs); err != nil {
			return kept, onlyRebuild(topic, pausef(copiedCluster, "%v", err))
		}
	}
	return kept, onlyRebuild(topic, table.CheckFiles(state, kept))
}

func (s *Service) logsOf(topic *catalog.Topic) (logs []commit.Log, _ error) {
	surveyed := &tableSurvey{topic: topic, withHistory: true}
	s.survey(surveyTimeout, surveyed)
	for _, p := range surveyed.partitions {
		if p.Error != "" {
			return nil, fmt.Errorf("partition %d: %s", p.Partition, p.Error)
		}
		logs = append(logs, commit.Log{Start: p.LogStart, History: p.History})
	}
	return logs, nil
}

// registerSuccessor replaces a table of the built-in catalog. The successor has a directory of its own, and so never
// deletes the earlier files, which the other cluster's version of the table refers to as well.
func (s *Service) registerSuccessor(topic string, table *commit.Table, state *commit.State, owner string) error {
	collected, err := table.Collected(state)
	if err != nil {
		return err
	}
	m, err := state.Metadata.Apply(iceberg.Commit{Updates: []iceberg.Update{iceberg.RemoveSnapshots{IDs: collected}}}, s.wall())
	if err != nil {
		return err
	}
	if m.UUID, err = s.newUUID(); err != nil {
		return err
	}
	m.Location, m.MetadataLog = s.backend.URL+"/tables/"+m.UUID, m.MetadataLog[:0]
	m.Properties[commit.OwnerKey] = owner
	p := pointerOf(s.broker.Store.Catalog(), topic)
	if p.Location != state.MetadataLocation {
		return iceberg.ErrConflict
	}
	_, err = (&builtinCatalog{Service: s}).register(topic, p.version, m)
	return err
}

// sighting is a heartbeat in the bucket, and when this broker first read it.
type sighting struct {
	heartbeat
	since host.Instant
}

// unchangedFor notes a heartbeat that was just read, and returns for how long it has been the same.
func (g *ownerGuard) unchangedFor(h heartbeat) time.Duration {
	seen := g.seen.Load()
	if seen.heartbeat != h {
		g.seen.Store(&sighting{h, g.now()})
		return 0
	}
	return g.now().Sub(seen.since)
}

// awaitStopped watches the heartbeat of an owner, and fails if it changes. A paused cluster has been watching already.
func (g *ownerGuard) awaitStopped(owner string) error {
	first, err := g.read(owner)
	if errors.Is(err, host.ErrNotExist) || first.Sequence == retiredSequence {
		return nil
	}
	if err != nil {
		return err
	}
	// A restarted owner writes no heartbeat during its silence.
	until := g.now().Add(copyguard.Silence(maxHeartbeat) + minHeartbeat - g.unchangedFor(first))
	for g.now() < until {
		if !g.tasks.Tasks().Sleep(minHeartbeat) {
			return tasks.ErrStopped
		}
		latest, err := g.read(owner)
		if err != nil {
			return err
		}
		if latest != first {
			return errors.New("the other cluster is running and writes the table, so nothing was changed: stop it first")
		}
	}
	return nil
}

// succeed retires the previous owner of a table, and returns this cluster's id.
func (g *ownerGuard) succeed(previous string) (owner string, _ error) {
	if err := g.separateIfCopy(); err != nil {
		return "", err
	}
	image, err := g.broker.Latest()
	if err != nil {
		return "", err
	}
	recorded, _ := recordedHeartbeat(image)
	if recorded.Owner == previous {
		return previous, nil
	}
	return recorded.Owner, g.write(heartbeat{Owner: previous, Sequence: retiredSequence})
}

// separateIfCopy makes a copied cluster an owner of its own. Each table then stays paused until it is taken over or rebuilt.
func (g *ownerGuard) separateIfCopy() error {
	_, _, version, err := g.compare()
	if pauseReason(err) == copiedCluster {
		return g.newOwner(version)
	}
	return err
}
