package schemalog

import (
	"math"
	"time"

	"millrace/node/host"
	"millrace/node/schemas"
)

// SkipIDs leaves out the next RepairMargin ids of all contexts, which the source of a mirror may have assigned. It repairs an
// accepted loss if there is one, and returns the highest id that is left out.
func (s *Service) SkipIDs(timeout time.Duration) (highest int32, err error) {
	highest, err = s.Repair(timeout, 0)
	if err != nil || highest > 0 {
		return highest, err
	}
	_, err = s.Change(timeout, func(m *schemas.Image) ([]schemas.Record, error) {
		highest = int32(min(int64(m.HighestAnywhere())+RepairMargin, math.MaxInt32))
		return m.RaiseID(schemas.AllContexts, highest), nil
	})
	return highest, err
}

// reserveIDs makes the ids of all contexts continue above atLeast and above every known id, and returns that limit. It serves after a
// return to a snapshot, which loses ids without a recorded loss. For 0 it does nothing.
func (s *Service) reserveIDs(deadline host.Instant, atLeast int32) (highest int32, _ error) {
	if atLeast <= 0 {
		return 0, nil
	}
	_, err := s.change(deadline, 0, func(m *schemas.Image) ([]schemas.Record, error) {
		highest = max(m.HighestAnywhere(), atLeast)
		return m.RaiseID(schemas.AllContexts, highest), nil
	})
	if err != nil {
		return 0, err
	}
	return highest, nil
}

// HighestID returns the highest id that any context has had.
func (s *Service) HighestID(timeout time.Duration) (int32, error) {
	at, err := s.latest(s.now().Add(timeout))
	if err != nil {
		return 0, err
	}
	return at.image.HighestAnywhere(), nil
}
