package streamsgroup

import (
	"slices"

	"millrace/node/topology"
)

// report is the tasks that a member says it has. A heartbeat omits them while they do not change.
type report struct {
	given bool
	tasks []holding // as the client sent them
}

// within reports whether the member is known to have only tasks of a list, in the same roles.
func (r report) within(s tasks) bool {
	return r.given && !slices.ContainsFunc(r.tasks, func(h holding) bool { return !s.has(h) })
}

// mayHold reports whether the member may still have one of the revoked tasks, other than in the role in which it is kept. The role
// in revoked does not matter: the member may have missed the response that changed it.
func (r report) mayHold(revoked, kept tasks) bool {
	return !r.given || slices.ContainsFunc(r.tasks, func(h holding) bool {
		_, gone := revoked.find(h.Task)
		return gone && !kept.has(h)
	})
}

// reconcile moves a member one step towards its target. It first revokes what it loses. Only then does it get the target's epoch,
// and its new tasks as others release them. storedID is the ID under which the group has the member.
func (g *group) reconcile(m member, storedID string, target tasks, targetEpoch int32, owned report) member {
	epoch := m.epoch
	switch {
	case m.state == stable && m.epoch == targetEpoch, m.state == unrevoked && owned.mayHold(m.revoking, m.assigned):
		return m
	case m.state == unrevoked:
		epoch++
	}
	kept, revoked := split(m.assigned, target)
	if len(revoked) > 0 && owned.mayHold(revoked, kept) {
		m.state, m.assigned, m.revoking = unrevoked, kept, revoked
		return m.at(epoch)
	}
	missing := slices.DeleteFunc(slices.Clone(target), kept.has)
	blocked := g.blocked(missing, storedID, m.ProcessId)
	m.state, m.revoking = stable, nil
	var granted []holding
	for _, h := range missing {
		if h.role == active {
			h.epoch = targetEpoch
		}
		if blocked[h.Task] {
			m.state = unreleased
		} else {
			granted = append(granted, h)
		}
	}
	m.assigned = sorted(append(granted, kept...))
	return m.at(targetEpoch)
}

func (m member) at(epoch int32) member {
	if m.epoch != epoch {
		m.epoch, m.previousEpoch = epoch, m.epoch
	}
	return m
}

// split divides a member's tasks into those that it keeps for a target and those that it must revoke. A task that only changes its
// role stays with the member, so that its state remains open.
func split(assigned, target tasks) (kept, revoked tasks) {
	for _, h := range assigned {
		switch want, stays := target.find(h.Task); {
		case !stays:
			revoked = append(revoked, h)
		case want.role == active: // a copy remains one until the active task is granted
			kept = append(kept, h)
		case h.role == active:
			kept, revoked = append(kept, want), append(revoked, h)
		default:
			kept = append(kept, want)
		}
	}
	return kept, revoked
}

// blocked returns the wanted tasks that other members must release first.
func (g *group) blocked(wanted tasks, memberID, process string) map[topology.Task]bool {
	if len(wanted) == 0 {
		return nil
	}
	blocked := map[topology.Task]bool{}
	for _, other := range g.members { //host:ordered the result is a set
		for _, held := range []tasks{other.assigned, other.revoking} {
			for _, h := range held {
				want, ok := wanted.find(h.Task)
				bothActive := want.role == active && h.role == active
				sameProcess := other.ProcessId == process
				if ok && other.id != memberID && (bothActive || sameProcess) {
					blocked[h.Task] = true
				}
			}
		}
	}
	return blocked
}
