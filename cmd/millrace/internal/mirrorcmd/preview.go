package mirrorcmd

import (
	"fmt"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// printChange prints the result of an operation on a mirror, with all that it removes. truncates means that it can have cuts.
func printChange(s *cli.Session, verb, mirror string, r *adminapi.MirrorReport, truncates, dryRun bool) error {
	result := map[string]any{"mirror": mirror, "topics": r.Topics}
	if truncates {
		result["cuts"] = append([]adminapi.MirrorCut{}, r.Cuts...)
	}
	if truncates || r.Preview != nil || len(r.Notes) > 0 {
		result["notes"] = append([]string{}, r.Notes...)
	}
	if r.Preview != nil {
		result["preview"] = r.Preview
	}
	return s.Print(result, func() error {
		cli.Printf(s.Out, "%s mirror %s for %s\n", verb, mirror, human.Count(r.Topics, "topic"))
		printRanges(s, r.Cuts, "move to a _lost topic")
		if r.Preview != nil {
			printRemovals(s, r.Preview)
		}
		printLines(s, "  ", r.Notes)
		if r.Preview != nil && r.Preview.Code != "" {
			printLines(s, "warning: ", r.Preview.Risks)
			if dryRun {
				cli.Printf(s.Out, "this needs --accept-unknown-history %s\n", r.Preview.Code)
			}
		}
		return nil
	})
}

func printRemovals(s *cli.Session, p *adminapi.MirrorPreview) {
	printRanges(s, p.Replaced, "move to a _lost topic, as an outdated copy")
	printRanges(s, p.Deleted, "are deleted, and not kept")
	for _, o := range p.Offsets {
		change := choose(o.To < 0, "is deleted", fmt.Sprint("becomes ", o.To))
		cli.Printf(s.Out, "  group %s, %s:%d: offset %d %s\n", o.Group, o.Topic, o.Partition, o.From, change)
	}
	printLines(s, "  ", p.Changes)
}

func printRanges(s *cli.Session, ranges []adminapi.MirrorCut, fate string) {
	for _, r := range ranges {
		if r.End < 0 {
			cli.Printf(s.Out, "  %s:%d: it is unknown what the source lacks\n", r.Topic, r.Partition)
		} else {
			cli.Printf(s.Out, "  %s:%d: offsets %d to %d %s\n", r.Topic, r.Partition, r.Start, r.End-1, fate)
		}
	}
}
