package registry

import (
	"math"
	"time"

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

// HighestID returns the highest id that any context has had.
func (s *Service) HighestID(timeout time.Duration) (int32, error) {
	at, err := s.latest(s.now().Add(timeout))
	if err != nil {
		return 0, err
	}
	return at.image.HighestAnywhere(), nil
}
