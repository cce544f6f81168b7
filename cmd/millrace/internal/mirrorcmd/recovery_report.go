package mirrorcmd

import (
	"fmt"
	"strconv"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/recopy"
)

var recopiedList = cli.List[recopy.Range]{
	Empty:   "there are no such records",
	Columns: []string{"TOPIC", "PARTITION", "FROM", "TO", "PRODUCED", "UNDECIDED"},
	Row: func(r *recopy.Range) []any {
		return []any{r.Topic, r.Partition, r.Start, r.End, r.Records, r.Undecided}
	},
}

// printRecopied prints the result of `mirror restore` or `copy-back`.
func printRecopied(s *cli.Session, r *recopy.Report) (err error) {
	if len(r.Partitions) > 0 || len(r.Groups) == 0 {
		err = recopiedList.Print(s, r.Partitions)
	}
	for _, p := range r.Partitions {
		count := func(n int64, format, noun string) {
			if n > 0 {
				cli.Printf(s.Out, "%s:%d: %s\n", p.Topic, p.Partition, fmt.Sprintf(format, human.Count(int(n), noun)))
			}
		}
		count(p.Present, "the destination already has %s", "record")
		count(p.Superseded, "left out for a newer record of the same key: %s", "record")
		count(p.ReplacedKeys, "the copies replace the destination's own values of %s", "key")
		count(p.Late, "only the source has %s", "late write")
		count(p.Missing, "only the source has %s, which may have been deleted here", "key")
		count(p.Tombstones, "deleted %s at the source", "key")
		if r.DryRun {
			printMissingKeys(s, p)
		}
	}
	for _, v := range r.Schemas {
		how := ""
		if v.Version != v.FormerVersion {
			how = fmt.Sprintf(", formerly %d", v.FormerVersion)
		}
		cli.Printf(s.Out, "schema id %d: subject %s, version %d%s%s\n", v.ID, v.Subject, v.Version, how, choose(v.SoftDeleted, ", soft-deleted", ""))
	}
	for _, g := range r.Groups {
		cli.Printf(s.Out, "group %s, %s:%d: offset %d here; at the source it moves from %s to %s\n", g.Group, g.Topic, g.Partition, g.Here,
			human.NumberOrDash(g.Former), choose(g.Moved < 0, "the end of the copies that it has processed", fmt.Sprint(g.Moved)))
	}
	printLines(s, "left out: ", r.LeftOut)
	printLines(s, "risk: ", r.Risks)
	if !r.DryRun {
		return err
	}
	printLines(s, "problem: ", r.Problems)
	if r.KeysCode != "" {
		cli.Printf(s.Out, "to delete the listed keys at the source, add --delete-keys %s\n", r.KeysCode)
		cli.Printf(s.Out, "to leave them there, add --keep-keys %s\n", r.KeysCode)
	}
	s.PrintDryRun("--accept-unknown-history", r.Code)
	return err
}

// printMissingKeys quotes the keys, since they are arbitrary bytes.
func printMissingKeys(s *cli.Session, p recopy.Range) {
	for _, k := range p.MissingKeys {
		doubt := ""
		switch {
		case k.Late:
			doubt = " (a late write, which may never have been restored here)"
		case k.Expired:
			doubt = " (below the log start here, so it may have expired)"
		}
		cli.Printf(s.Out, "  %s at offset %d%s\n", strconv.Quote(string(k.Key)), k.Offset, doubt)
	}
	if unlisted := p.Missing - int64(len(p.MissingKeys)); unlisted > 0 {
		cli.Printf(s.Out, "  and %d more, which a dry run lists once these are deleted\n", unlisted)
	}
}
