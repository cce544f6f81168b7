package tiering

import (
	"fmt"
	"slices"

	"millrace/internal/api/health"
	"millrace/node/catalog"
	"millrace/partition/remote"
)

// maxDamaged limits the unreadable extents that a broker remembers.
const maxDamaged = 1000

// extentName identifies an extent by its partition's directory in the bucket and its upload.
type extentName struct {
	dir    string
	upload remote.Upload
}

// damagedExtent is an extent that a read or a check has found missing, corrupt or archived.
type damagedExtent struct {
	extentName
	cause error
}

func (s *Service) isDamaged(name extentName) bool {
	return slices.ContainsFunc(*s.damaged.Peek(), func(d damagedExtent) bool { return d.extentName == name })
}

// setDamaged records why an extent is unreadable. A nil cause removes the record.
func (s *Service) setDamaged(name extentName, cause error) {
	if s.isDamaged(name) == (cause != nil) {
		return
	}
	s.lock.Do(func() {
		all := slices.DeleteFunc(slices.Clone(*s.damaged.Peek()), func(d damagedExtent) bool { return d.extentName == name })
		if cause != nil && len(all) < maxDamaged {
			all = append(all, damagedExtent{name, cause})
		}
		s.damaged.Store(&all)
	})
}

// ownProblems reports the damaged extents that a led partition still lists, and discards the records of the others.
func (s *Service) ownProblems(image *catalog.Image) (all []health.Problem) {
	if s.client == nil {
		return nil
	}
	damaged := *s.damaged.Peek()
	if len(damaged) == 0 {
		return nil
	}
	listed := map[extentName]bool{}
	s.eachLed(image, func(at led) {
		dir := at.ID.RemoteDir()
		for _, e := range at.view.Remote.All() {
			name := extentName{dir, e.Upload}
			i := slices.IndexFunc(damaged, func(d damagedExtent) bool { return d.extentName == name })
			if i < 0 || e.End <= at.view.LogStart {
				continue
			}
			listed[name] = true
			message := fmt.Sprintf("tiered records of %s:%d before offset %d are unreadable", at.topic.Name, at.ID.Index, e.End)
			all = append(all, health.RemoteUnreadable.Because(health.Subject{Topic: at.topic.Name}, message, damaged[i].cause.Error()))
		}
	})
	for _, d := range damaged {
		if !listed[d.extentName] {
			s.setDamaged(d.extentName, nil)
		}
	}
	return all
}
