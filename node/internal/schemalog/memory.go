package schemalog

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"millrace/internal/api/health"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/schemas"
	"millrace/partition/batch"
)

const (
	// The image may take the broker's memory divided by memoryShare, and at least minShareBytes.
	memoryShare   = 8
	minShareBytes = 8 << 20
	// warningPercent is the usage of that share from which health warns.
	warningPercent = 60
	// projectionTime is for how long produced records count before the image has them.
	projectionTime = 5 * time.Second
)

// share returns the image's share of the memory. It has no bytes if the broker does not know its memory.
func (s *Service) share(metadata *catalog.Image) schemas.Share {
	memory := cmp.Or(s.broker.Config.Memory, s.broker.Config.MachineMemory)
	if memory <= 0 {
		return schemas.Share{}
	}
	return schemas.Share{Bytes: max(memory/memoryShare, minShareBytes), NamespaceOf: func(topic string) string {
		if n := metadata.NamespaceOf(topic); n != nil {
			return n.Prefix
		}
		return ""
	}}
}

func isFilling(bytes int64, share schemas.Share) bool { return 100*bytes >= warningPercent*share.Bytes }

// decideWithinShare refuses a decision whose records the image has no room for.
func (s *Service) decideWithinShare(
	m *schemas.Image, decide func(*schemas.Image) ([]schemas.Record, error),
) ([]schemas.Record, error) {
	records, err := decide(m)
	share := s.share(s.broker.Store.PeekCatalog())
	if err != nil || share.Bytes == 0 {
		return records, err
	}
	admission := schemas.Admission{Share: share, Image: m, Decided: true}
	for _, r := range records {
		if err := admission.Admit(r); err != nil {
			return nil, err
		}
	}
	return records, nil
}

// directWrites projects the size of the image after the batches that clients have produced to the topic. A client can
// send many before the first one is applied.
type directWrites struct {
	mu    host.Mutex
	bytes int64
	until host.Instant
}

// project adds to the projection, and returns by how much that exceeds the image.
func (d *directWrites) project(now host.Instant, imageBytes, growth int64) (pending int64) {
	d.mu.Do(func() {
		if now >= d.until { // some of the batches may have failed
			d.bytes, d.until = 0, now.Add(projectionTime)
		}
		d.bytes = max(d.bytes, imageBytes) + growth
		pending = max(d.bytes-imageBytes, 0)
	})
	return pending
}

// AdmitProduced applies the registry's share of the memory to a batch that a client produces to its topic. validate
// validates the batch with a check, which may be nil. An error that wraps schemas.ErrNotLoaded may pass.
func (s *Service) AdmitProduced(c *core.Request, validate func(*batch.Check) error) error {
	share := s.share(s.broker.Store.PeekCatalog())
	if share.Bytes == 0 {
		return validate(nil)
	}
	image := s.Local()
	if s.confirmed.Load() == 0 || isFilling(image.Bytes(), share) { // deletions may have made room
		began := c.BeginWait()
		latest, err := s.Latest(refreshTimeout)
		c.EndWait(began)
		if errors.Is(err, schemas.ErrNotLoaded) {
			return err
		}
		image = latest
	}
	admission := schemas.Admission{Share: share, Image: image, Pending: s.direct.project(s.now(), image.Bytes(), 0)}
	refused := false
	err := validate(&batch.Check{Inspect: func(r *batch.Record) string {
		if refused {
			return ""
		}
		if err := admission.Admit(schemas.Record{Key: r.Key, Value: r.Value}); err != nil {
			refused = true
			return err.Error()
		}
		return ""
	}})
	if err != nil {
		return err
	}
	// Other connections have been judged meanwhile, by the same projection.
	growth := admission.Image.Bytes() - image.Bytes()
	if pending := s.direct.project(s.now(), image.Bytes(), growth); growth > 0 && image.Bytes()+pending > share.Bytes {
		s.direct.project(s.now(), image.Bytes(), -growth)
		return &batch.Error{Code: batch.InvalidRecord, Message: share.Refusal("").Error()}
	}
	return nil
}

// problems reports that the image approaches its share of the memory.
func (s *Service) problems(metadata *catalog.Image) []health.Problem {
	share, image := s.share(metadata), s.current.Peek().image
	if share.Bytes == 0 || !isFilling(image.Bytes(), share) {
		return nil
	}
	id := s.broker.Config.NodeID
	holder, bytes := share.Largest(image)
	message := fmt.Sprintf("the schemas on broker %d take %d%% of the %d MiB that they can have, "+
		"of which %.1f MiB belong to %s",
		id, 100*image.Bytes()/share.Bytes, share.Bytes>>20, float64(bytes)/(1<<20), holder)
	return []health.Problem{health.RegistryFilling.Problem(health.OnBroker(id), message)}
}
