package apply

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"millrace/internal/base/human"
)

// retirement says how to remove what an owner without a file has left.
func retirement(owner string) string {
	return "if that owner has no file any more, apply one with only the lines `owner: " + human.OneLine(owner) + "` and `...`, with --prune --adopt"
}

// absentFiles returns the location keys of other owners' files that were last applied from a path which this run has read.
func (p *Plan) absentFiles() map[recordKey]bool {
	read := map[string]bool{}
	for _, skipped := range p.spec.Skipped {
		_, location := locate(skipped.Path)
		read[location] = skipped.Unreadable
	}
	for _, path := range slices.Concat(p.spec.arguments, p.spec.Files()) {
		_, location := locate(path)
		read[location] = true
	}
	absent := map[recordKey]bool{}
	for key, r := range p.ledger.records {
		if key.Type != recordLocation || p.spec.fileOf(key.Owner) != nil {
			continue
		}
		for _, location := range slices.Concat([]string{r.Hash}, r.Directories) {
			if wasRead, known := read[location]; known { // the nearest decides, since a skipped directory is inside one that was read
				absent[key] = wasRead
				break
			}
		}
	}
	return absent
}

// orphans returns the items of files that were deleted, or now have another owner.
func (p *Plan) orphans() (orphans []drop) {
	absent := p.absentFiles()
	for id, keys := range p.ledger.claims {
		for _, key := range keys {
			if absent[locationKey(key.Owner, p.ledger.claim(key.Owner, id).Origin)] {
				orphans = append(orphans, drop{id, key.Owner})
			}
		}
	}
	return sortDrops(orphans)
}

// listOrphans names the orphans that the files do not declare. It deletes none, since two pipelines may use the same path.
// Options.Adopt completes the renaming of an owner whose items the files all declare.
func (p *Plan) listOrphans(orphans []drop, declared map[ID]string) {
	listed, remains := map[drop]bool{}, map[string]bool{}
	for _, d := range orphans {
		declarers := p.ledger.declarers(d.ID)
		handedOver := len(declarers) > 0 && !slices.Contains(declarers, d.owner)
		wanted := declared[d.ID] != "" || handedOver
		if wanted || p.gone(d) || listed[drop{d.resource(), d.owner}] {
			continue
		}
		listed[d], remains[d.owner] = true, true
		reason := "the file that was applied from here is missing or has another owner; " + retirement(d.owner)
		if d.Kind == kindSchema {
			reason += ", and for schemas then with --release --adopt"
		}
		p.Kept = append(p.Kept, Kept{ID: d.ID, Owner: d.owner, Reason: reason, Remains: true})
	}
	for _, d := range orphans {
		if p.options.Adopt && !remains[d.owner] && declared[d.ID] != "" {
			p.entries = append(p.entries, p.ledger.erasures(d.owner, d.ID, claimTypes...)...)
		}
	}
}

// declaringFiles describes the files that declare existing items. The cluster cannot know whether those files still exist.
func (l *ledger) declaringFiles(s *state) (notes []string) {
	counts := map[string]int{}
	for id := range s.items {
		for _, owner := range l.declarers(id) {
			counts[fmt.Sprintf("the owner %s, in %s", owner, cmp.Or(l.claim(owner, id).File, "an unrecorded file"))]++
		}
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		notes = append(notes, fmt.Sprintf("Left out: %s of %s.", human.Count(counts[name], "item"), name))
	}
	if len(notes) > 0 {
		notes = append(notes, "Check each NAME above: "+retirement("NAME")+"; --dry-run lists its items.")
	}
	return notes
}
