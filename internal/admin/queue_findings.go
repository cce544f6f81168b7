package admin

import (
	"fmt"

	"millrace/internal/human"
)

// nearRetention is the share of a retention limit from which unfinished records are reported.
const nearRetention = 0.8

// queueFindings reports what is wrong with share groups, for the first few groups of each kind of finding.
func (a Activity) queueFindings() (found []Finding) {
	const maxGroups = 5
	totals, _ := a.QueueTotals()
	reported := map[string]int{}
	for _, group := range sortedKeys(totals) {
		for _, f := range totals[group].findings(group) {
			reported[f.Kind]++
			if reported[f.Kind] <= maxGroups {
				f.Warning = true
				f.Action += "; see `millrace queue describe " + human.ShellArgument(group, "GROUP") + "`"
				found = append(found, f)
			}
		}
	}
	return found
}

func (t QueueTotals) findings(group string) (found []Finding) {
	const keep = "add consumers, raise the topic's retention, or set the group's millrace.share.retention.hold.bytes"
	name := "share group " + human.Printable(group)
	if t.LetterReason != "" {
		found = append(found, Finding{
			Kind: "waiting-letters", Since: t.LetterSince.UTC(), Why: t.LetterReason,
			Message: fmt.Sprintf("%s of %s cannot be written", human.Count(int(t.Letters), "dead letter"), name),
			Action:  "create or correct the dead letter topic, and the letters follow by themselves",
		})
	}
	if t.Blocked != "" {
		found = append(found, Finding{
			Kind: "queue-blocked", Message: "records of " + name + " are held up", Why: t.Blocked,
			Action: "remove the cause, and deliveries continue by themselves",
		})
	}
	if t.RetentionUsed >= nearRetention {
		found = append(found, Finding{
			Kind: "queue-near-retention", Message: "retention is about to remove unfinished records of " + name,
			Why: fmt.Sprintf("the first of them is at %.0f%% of its retention limit", 100*t.RetentionUsed), Action: keep,
		})
	}
	if t.Removed > 0 {
		found = append(found, Finding{
			Kind: "queue-records-removed", Why: "retention or DeleteRecords has removed them", Action: keep,
			Message: fmt.Sprintf("%s has lost %s", name, human.Count(int(t.Removed), "unfinished record")),
		})
	}
	return found
}
