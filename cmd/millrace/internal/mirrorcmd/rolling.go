package mirrorcmd

import (
	"cmp"
	"fmt"
	"slices"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// printRolling prints what is left to move.
func printRolling(s *cli.Session, mirror string, r *adminapi.MirrorRolling) {
	if r == nil {
		return
	}
	cli.Printf(s.Out, "rolling: writes to the mirrored topics that match %s are forwarded to the source\n", r.Pattern)
	left := slices.Concat(unmovedTopics(r), unmovedGroups(r))
	if r.CuttingOver {
		left = append(left, "a cutover is in progress, and writes wait for it")
	}
	if len(left) == 0 && len(r.Topics) > 0 {
		least := slices.MinFunc(r.Topics, func(a, b adminapi.MirrorWriters) int {
			return cmp.Compare(a.QuietSeconds, b.QuietSeconds)
		})
		left = append(left, "nothing is left to move, judging by the last "+human.Seconds(least.QuietSeconds))
	}
	for _, topic := range r.RefusedTopics {
		left = append(left, fmt.Sprintf("topic %s: its creation here was refused: %s",
			topic, adminapi.CreateAtSource(mirror)))
	}
	for _, t := range r.Topics {
		if t.WaitSeconds > 0 {
			wait := human.Seconds(t.WaitSeconds)
			left = append(left, fmt.Sprintf("topic %s: forwarded writes have waited for up to %s", t.Topic, wait))
		}
	}
	printLines(s, "  ", left)
}

func unmovedTopics(r *adminapi.MirrorRolling) (lines []string) {
	for _, t := range r.Topics {
		switch {
		case t.Direct:
			advice := choose(t.Forwarded, "", "; it is not forwarded, so stop its producers")
			lines = append(lines, fmt.Sprintf("topic %s is still written directly at the source, last %s ago%s",
				t.Topic, human.Seconds(t.QuietSeconds), advice))
		case !t.Known:
			lines = append(lines, "topic "+t.Topic+": it is unknown whether producers remain at the source")
		}
		if t.Problem != "" {
			lines = append(lines, fmt.Sprintf("topic %s: forwarding fails: %s", t.Topic, t.Problem))
		}
	}
	return lines
}

func unmovedGroups(r *adminapi.MirrorRolling) (lines []string) {
	const maxMembers = 10
	for _, g := range r.Groups {
		lines = append(lines, "group "+g.Group+" is "+g.State+choose(g.Reason == "", "", ": "+g.Reason))
		for _, m := range g.Members[:min(len(g.Members), maxMembers)] {
			static := choose(m.InstanceID == "", "", ", static instance "+m.InstanceID)
			lines = append(lines, fmt.Sprintf("  member at the source: client %s on %s%s", m.ClientID, m.Host, static))
		}
		if more := len(g.Members) - maxMembers; more > 0 {
			lines = append(lines, fmt.Sprintf("  and %d more; --json lists all", more))
		}
		for _, text := range g.Warnings {
			lines = append(lines, "  "+text)
		}
	}
	if !r.GroupsKnown {
		lines = append(lines, "it is unknown whether further groups run at the source")
	}
	return lines
}
