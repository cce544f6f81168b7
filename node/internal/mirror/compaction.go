package mirror

import (
	"time"

	"millrace/internal/base/ordered"
	"millrace/internal/base/tasks"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

const (
	// sourceCheckTimeout limits a silence of the source while the cleaner waits for it.
	sourceCheckTimeout = 5 * time.Second
	// sourceCheckPause times the duration of a failed check passes before the next, so that an unreachable source
	// takes little time from the compaction of other topics.
	sourceCheckPause = 5
)

// sourceCheck reads the source's configs for the cleaner's tasks. lock guards the other fields.
type sourceCheck struct {
	lock    tasks.Lock
	client  *source.Client
	retryAt host.Instant
}

// sourceCompaction is store.Options.SourceCompaction. Records are copied before the configs that preceded them, so
// only the source can confirm that they may be compacted.
func (s *Service) sourceCompaction(image *catalog.Image, t *catalog.Topic) *partition.CompactionConfig {
	x := image.Importing(t.ID)
	r, runs := s.runners.Load().Get(ordered.String(x.Mirror))
	if !runs {
		return nil
	}
	var values []source.Config
	r.sourceCheck.lock.Do(func() {
		began := r.now()
		if began < r.sourceCheck.retryAt {
			return
		}
		var err error
		if values, err = r.sourceCheck.configsOf(t.Name, x); err != nil {
			r.sourceCheck.retryAt = r.now().Add(sourceCheckPause * r.now().Sub(began))
		}
	})
	if values == nil {
		return nil // the mirror's status reports what is wrong with the source or the topic
	}
	layers := s.broker.Layers(image)
	there := layers.Topic(overrides(layers, values))
	if !there.Compact {
		return nil
	}
	return &partition.CompactionConfig{MinLagMs: there.MinLagMs, DeleteRetentionMs: there.DeleteRetentionMs}
}

// configsOf returns the configs of a mirrored topic at the source, or nil if the source does not describe that topic.
func (c *sourceCheck) configsOf(name string, x *catalog.Import) ([]source.Config, error) {
	defer c.client.Close()
	cluster, err := c.client.Metadata([]string{name})
	if err != nil {
		return nil, err
	}
	if there := cluster.Topic(name); there.Err != nil || recreated(x, there) {
		c.client.Rotate() // that broker may have stale metadata
		return nil, nil
	}
	all, err := c.client.Configs([]string{name})
	if err != nil || all[name].Err != nil {
		return nil, err
	}
	return all[name].Values, nil
}
