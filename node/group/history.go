package group

import (
	"fmt"
	"slices"
	"strings"
)

// Limits on each group's rebalance history.
const (
	keptRebalances = 10
	keptCauses     = 3 // of one rebalance; the others are counted
)

// Rebalance describes a started rebalance. Epoch is the new generation of a classic group, or the new group
// epoch of another group.
type Rebalance struct {
	WallMillis int64
	Epoch      int32
	Reason     string
}

// Begun is a rebalance that a call started, for the broker's metrics and log.
type Begun struct {
	GroupID string
	Type    string // "classic", "consumer", "share", "streams"
	Rebalance
}

// remembered is a rebalance and the causes that came while it gathered members.
type remembered struct {
	at     int64
	epoch  int32
	causes []string
	more   int
}

func (r *remembered) reason() string {
	text := strings.Join(r.causes, "; ")
	if r.more > 0 {
		text += fmt.Sprintf("; and %d more like these", r.more)
	}
	return text
}

// history remembers why the last rebalances of each group began. It lives with the leadership: a successor knows what
// happened since it was elected.
type history struct {
	*call
	groups map[string][]*remembered // newest first
}

func newHistory(c *call) *history { return &history{call: c, groups: map[string][]*remembered{}} }

// reset forgets everything.
func (h *history) reset() { clear(h.groups) }

// forget drops what is remembered of a group.
func (h *history) forget(groupID string) { delete(h.groups, groupID) }

// keep forgets the groups of which exists says false.
func (h *history) keep(exists func(groupID string) bool) {
	for id := range h.groups { //host:ordered each by itself
		if !exists(id) {
			delete(h.groups, id)
		}
	}
}

// note notes why a group begins a rebalance to this epoch. While a classic group gathers members for an epoch, what comes is
// a further cause of the same rebalance.
func (h *history) note(groupID, typ string, epoch int32, cause string) {
	cause = shorten(cause, maxCause)
	rebalances := h.groups[groupID]
	if len(rebalances) > 0 && rebalances[0].epoch == epoch && typ == typeClassic {
		last := rebalances[0]
		if len(last.causes) < keptCauses {
			last.causes = append(last.causes, cause)
		} else {
			last.more++
		}
		return
	}
	rebalances = slices.Insert(rebalances, 0, &remembered{at: h.now.WallMillis, epoch: epoch, causes: []string{cause}})
	h.groups[groupID] = rebalances[:min(len(rebalances), keptRebalances)]
	h.out.Begun = append(h.out.Begun, Begun{groupID, typ, Rebalance{h.now.WallMillis, epoch, cause}})
}

// rebalances returns those of a group, newest first.
func (h *history) rebalances(groupID string) []Rebalance {
	var out []Rebalance
	for _, r := range h.groups[groupID] {
		out = append(out, Rebalance{r.at, r.epoch, r.reason()})
	}
	return out
}
