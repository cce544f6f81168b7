package tiering

import (
	"millrace/node/internal/buckets"
	"millrace/partition/remote"
)

const (
	// writesPerList limits the versions of one object, since some stores refuse more than 10,000.
	writesPerList = 1000
	// maxListBytes is enough for a list with several thousand extents.
	maxListBytes = 512 << 10
)

// listPosition says to which object a leader publishes its partition's list. A restore reads the last one.
type listPosition struct {
	claim       buckets.Claim
	leaderEpoch int32
	// writes is PublishedList.Writes of the last list.
	writes int64
}

// findPosition continues the count of the previous leader. It needs no listing, which may lag.
func (w *worker) findPosition(at led) error {
	claim := at.policy.claim
	if w.position.claim == claim && w.position.leaderEpoch == at.LeaderEpoch {
		return nil
	}
	generation, err := lastGeneration(func(generation int64) (bool, error) {
		return w.client.Exists(buckets.ListGeneration(at.ID, claim, generation))
	})
	if err != nil {
		return err
	}
	var last PublishedList
	err = w.client.GetJSON(buckets.ListGeneration(at.ID, claim, generation), maxListBytes, &last)
	if err != nil && !remote.Unreadable(err) {
		return err
	}
	w.position = listPosition{claim, at.LeaderEpoch, generation*writesPerList + max(last.Writes, 0)%writesPerList}
	return nil
}

// lastGeneration returns the last of the consecutive numbers from 1 on that exist, or 0. It is an exponential search.
func lastGeneration(exists func(int64) (bool, error)) (last int64, _ error) {
	for step, growing := int64(1), true; step > 0; {
		found, err := exists(last + step)
		if err != nil {
			return 0, err
		}
		if found {
			last += step
		}
		growing = growing && found
		if growing {
			step *= 2
		} else {
			step /= 2
		}
	}
	return last, nil
}
