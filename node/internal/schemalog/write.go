package schemalog

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/schemas"
)

// RepairMargin is how many ids a repair skips, for those that were assigned in the lost records.
const RepairMargin = 100_000

// maxYield limits the pause of a broker that lets others write.
const maxYield = 50 * time.Millisecond

// writer serializes the writes of one broker, which would otherwise only race each other.
type writer struct {
	turns *turns
	// The rest belongs to the holder of the turn. contended says that appends were refused between this broker's last two writes.
	refusals   int64
	contended  bool
	yieldUntil host.Instant
}

func (w *writer) sawRefusals(n int64) { w.contended, w.refusals = n != w.refusals, n }

// Change decides on the latest image and appends the records as one batch, deciding again after a lost race. It creates the topic
// if necessary. An error of decide is returned as it is, and no records mean no write. The returned image includes the write.
func (s *Service) Change(timeout time.Duration, decide func(*schemas.Image) ([]schemas.Record, error)) (*schemas.Image, error) {
	return s.change(s.now().Add(timeout), 0, decide)
}

// change is Change. repairs is the number of a loss in spite of which it may write, or 0.
func (s *Service) change(deadline host.Instant, repairs uint64, decide func(*schemas.Image) ([]schemas.Record, error)) (*schemas.Image, error) {
	var decidedOn *state
	var records []schemas.Record
	for hasTurn := false; ; {
		at, err := s.latest(deadline)
		if err == nil && (decidedOn == nil || at.position != decidedOn.position) {
			decidedOn = at
			records, err = s.decideWithinShare(at.image, decide)
		}
		if err != nil || len(records) == 0 {
			return at.image, err
		}
		if !hasTurn { // a decision that writes nothing has not waited for other writes
			if hasTurn = s.writer.turns.acquire(deadline); !hasTurn {
				return at.image, fmt.Errorf("%w: too many changes are waiting", schemas.ErrTimeout)
			}
			defer s.writer.turns.release()
			pause := s.writer.yieldUntil.Sub(s.now())
			if pause > 0 {
				s.broker.Host.Clock.Sleep(pause)
			}
			if pause > 0 || s.current.Load().position != at.position {
				continue
			}
		}
		switch err := s.write(at, records, repairs, deadline); {
		case err == nil:
			return s.after(at, records, deadline), nil
		case !errors.Is(err, errLostRace):
			return at.image, err
		case s.now() >= deadline:
			return at.image, fmt.Errorf("%w: other changes kept coming first", schemas.ErrTimeout)
		}
	}
}

// write appends the records that were decided on a state. It returns errLostRace if the decision must be repeated.
func (s *Service) write(at *state, records []schemas.Record, repairs uint64, deadline host.Instant) error {
	if err := s.writable(repairs, deadline); err != nil {
		return err
	}
	if at.History == (history{}) {
		return cmp.Or(s.createTopic(deadline), errLostRace)
	}
	began := s.now()
	err := s.append(at.position, records, deadline)
	switch {
	case errors.Is(err, errLostRace):
		s.conflicts.Add(1)
	case err == nil:
		s.writes.Add(1)
		if s.writer.contended { // the broker nearest to the leader would win every race
			s.writer.yieldUntil = s.now().Add(min(2*s.now().Sub(began), maxYield))
		}
	}
	return err
}

// after returns the image that a successful write has produced, once Local includes it or that has taken too long.
func (s *Service) after(at *state, records []schemas.Record, deadline host.Instant) *schemas.Image {
	now, err := s.latest(min(deadline, s.now().Add(firstTimeout)))
	if err == nil && now.History == at.History && now.Next == at.Next+int64(len(records)) {
		return now.image
	}
	image := at.image
	for i, r := range records {
		image = image.Apply(at.Next+int64(i), r)
	}
	return image
}

// Writable returns nil if the registry accepts changes, and ErrReadOnly with the reason if it does not.
func (s *Service) Writable(timeout time.Duration) error {
	deadline := s.now().Add(timeout)
	if _, err := s.confirmedCatalog(deadline); err != nil {
		return err
	}
	return s.writable(0, deadline)
}

// writable is Writable after the catalog has been confirmed.
func (s *Service) writable(repairs uint64, deadline host.Instant) error {
	image := s.broker.Store.Catalog()
	if t, ok := image.Topic(schemas.Topic); ok {
		settings, loss := s.broker.TopicConfig(image, t), image.SchemaLoss(t.ID)
		switch {
		case image.ReadOnly(t) != "":
			return fmt.Errorf("%w: %s", schemas.ErrReadOnly, image.ReadOnly(t))
		case !settings.Compact || settings.Delete:
			return fmt.Errorf("%w: topic %s needs cleanup.policy=compact, so that retention does not delete schemas", schemas.ErrReadOnly, t.Name)
		case len(t.Partitions) != 1:
			return fmt.Errorf("%w: topic %s has %d partitions, but must have one", schemas.ErrReadOnly, t.Name, len(t.Partitions))
		case loss.Unrepaired() && loss.Accepted != repairs:
			return fmt.Errorf("%w: topic %s may have lost records, whose ids must not be assigned again; see `millrace schema check`", schemas.ErrReadOnly, t.Name)
		}
	}
	return s.checkOtherRegistry(deadline)
}

func (s *Service) createTopic(deadline host.Instant) error {
	const factor = "offsets.topic.replication.factor"
	b := s.broker
	result := b.Topics.Create(b.InternalRequest(), catalog.CreateTopic{
		Name: schemas.Topic, Partitions: 1, Replication: b.ReplicationFactor(b.Store.Catalog(), factor, true), Grows: b.ReplicationGrows(factor),
		Configs: catalog.SchemasTopicConfigs(),
	}, deadline)
	switch result.Error {
	case wire.ErrNone, wire.ErrTopicAlreadyExists:
		return nil
	case wire.ErrRequestTimedOut:
		return fmt.Errorf("%w: it is being created", schemas.ErrTimeout)
	}
	return fmt.Errorf("%w: it cannot be created: %s", schemas.ErrUnavailable, cmp.Or(result.Message, result.Error.String()))
}

// NeedsRepair reports whether the registry is read-only because of an accepted loss, as far as this broker knows.
func (s *Service) NeedsRepair() bool {
	image := s.broker.Store.Catalog()
	t, ok := image.Topic(schemas.Topic)
	return ok && image.SchemaLoss(t.ID).Unrepaired()
}

// Repair ends the read-only state after an accepted loss. In all contexts, ids then continue above highest: RepairMargin above
// every id that is known, and at least atLeast. Without a loss to repair it only reserves the ids up to atLeast, and returns 0 if that is 0.
func (s *Service) Repair(timeout time.Duration, atLeast int32) (highest int32, _ error) {
	deadline := s.now().Add(timeout)
	image, err := s.confirmedCatalog(deadline)
	if err != nil {
		return 0, err
	}
	_, h := historyOf(image)
	loss := image.SchemaLoss(h.Topic)
	if !loss.Unrepaired() {
		return s.reserveIDs(deadline, atLeast)
	}
	_, err = s.change(deadline, loss.Accepted, func(m *schemas.Image) ([]schemas.Record, error) {
		known := max(m.HighestAnywhere(), loss.HighestID) // the record of an earlier repair may be among the lost ones
		highest = max(int32(min(int64(known)+RepairMargin, math.MaxInt32)), atLeast)
		return m.RaiseID(schemas.AllContexts, highest), nil
	})
	if err != nil {
		return 0, err
	}
	if result := s.broker.Store.Change(catalog.RepairSchemas(h.Topic, loss.Accepted, highest), deadline); result.Error != wire.ErrNone {
		return 0, fmt.Errorf("%w: the controller did not record the repair: %s", schemas.ErrTimeout, cmp.Or(result.Message, result.Error.String()))
	}
	s.broker.Host.Log.Info("repaired the Schema Registry after a loss of records", "highest_id", highest)
	return highest, nil
}
