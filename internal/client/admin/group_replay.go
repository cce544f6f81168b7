package admin

import (
	"context"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// ReaderReplay is the kind that Readers gives to a replay group when it is asked for the lag.
const ReaderReplay adminapi.ReaderKind = "replay position"

// ReplayGroups maps the groups that hold the position of a queue's replays to that queue. Such a group has no lag: its
// offset also lies before letters that were replayed, and the queue counts those that await a replay.
func ReplayGroups(listed []GroupSummary) map[string]string {
	isQueue, replays := map[string]bool{}, map[string]string{}
	for _, g := range listed {
		isQueue[g.Group] = g.Protocol == "share"
	}
	for _, g := range listed {
		queue, named := adminapi.ReplayedGroup(g.Group)
		// A position that no replay has joined, as after a reset, has no protocol type.
		unjoined := g.Protocol == "" && isQueue[queue]
		if named && (g.Protocol == adminapi.ReplayProtocol || unjoined) {
			replays[g.Group] = queue
		}
	}
	return replays
}

// FindReplayGroups is ReplayGroups for some groups, which need not exist yet. It sends requests only if a name has the
// form of a replay group.
func (k Client) FindReplayGroups(ctx context.Context, names ...string) map[string]string {
	var listed []GroupSummary
	asked := false
	for _, name := range names {
		if _, named := adminapi.ReplayedGroup(name); !named {
			continue
		}
		if !asked {
			listed, _, _ = k.ReachableGroups(ctx) // without the list, a group counts as an ordinary one
			asked = true
		}
		if !slices.ContainsFunc(listed, func(g GroupSummary) bool { return g.Group == name }) {
			listed = append(listed, GroupSummary{Group: name})
		}
	}
	return ReplayGroups(listed)
}

// ReplayPositionText says what the replay group of a queue is.
func ReplayPositionText(queue string) string {
	return "this group holds the position of the replays of queue " + human.OneLine(queue)
}

// markReplayGroups gives replay groups their own kind, and no lag.
func (k Client) markReplayGroups(ctx context.Context, all readerSet) {
	var names []string
	for _, r := range all {
		for _, reader := range r.Known {
			names = append(names, reader.Name)
		}
	}
	replays := k.FindReplayGroups(ctx, names...)
	for _, r := range all {
		for i, reader := range r.Known {
			if replays[reader.Name] != "" && reader.Kind != adminapi.ReaderTable {
				r.Known[i] = adminapi.Reader{Kind: ReaderReplay, Name: reader.Name, Active: true}
			}
		}
	}
}
