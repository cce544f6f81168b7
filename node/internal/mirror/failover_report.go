package mirror

import (
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
)

const (
	// reportPrefix begins the documents with the reports of a mirror's failovers.
	reportPrefix = "mirror-report/"
	// A report above maxReportBytes is stored without its details, so that its size cannot fail a promotion.
	maxReportBytes = 256 << 10
	maxReportLines = 200
)

// storedReport lets a repeated failover say what the first one has found. It is written with the promotion, and again
// when the failover has finished.
type storedReport struct {
	// Pattern is that of the request.
	Pattern string
	Report  Failover
	// Unfinished means that the report is from just before the promotion, and that Schemas remains to be done.
	Unfinished bool
	Schemas    schemaTakeover
}

func (f *failover) reportKey() string {
	return fmt.Sprintf("%s%s/%020d", reportPrefix, f.link.Name, f.link.version)
}

// command returns the change that stores the report.
func (r storedReport) command(image *catalog.Image, key string) []catalog.Command {
	c := catalog.NewDocument(key, image.Document(key, new(struct{})), r)
	if len(c.Value) > maxReportBytes {
		r.Report = abridged(r.Report)
		c = catalog.NewDocument(key, c.Version, r)
	}
	return []catalog.Command{c}
}

// abridged returns a report without its partitions and groups. It is complete only if the original is.
func abridged(r Failover) Failover {
	complete, topics := r.Complete(), r.Topics
	r.Topics, r.Groups, r.Offsets, r.GroupsInUse = nil, nil, nil, nil
	r.Missing = slices.Clone(r.Missing[:min(len(r.Missing), maxReportLines)])
	r.Notes = slices.Clone(r.Notes[:min(len(r.Notes), maxReportLines)])
	for _, t := range topics[:min(len(topics), maxReportLines)] {
		t.Partitions, t.Reason = []PartitionStatus{}, ""
		r.Topics = append(r.Topics, t)
	}
	text := fmt.Sprintf("the report on %d topics was too large to keep in full", len(topics))
	if complete {
		r.Notes = append(r.Notes, text)
	} else {
		r.Missing = append(r.Missing, text+": `millrace mirror status` shows what only the source has")
	}
	return r
}

// stored returns the failover's result so far.
func (f *failover) stored() storedReport {
	r := storedReport{Pattern: f.request.Topics, Report: f.result}
	r.Report.Notes = slices.Concat(f.result.Notes, f.Notes)
	return r
}

// draftReport returns the command that stores what is known before the promotion. It leaves the result unchanged.
func (f *failover) draftReport(image *catalog.Image, here gathered, schemas schemaTakeover) []catalog.Command {
	draft := *f
	draft.syncer = new(*f.syncer)
	draft.Notes = slices.Clone(f.Notes)
	draft.result.Missing, draft.result.Groups = slices.Clone(f.result.Missing), slices.Clone(f.result.Groups)
	draft.result.Notes = slices.Clone(f.result.Notes)
	draft.describePromoted(f.selected(image), here)
	r := draft.stored()
	r.Unfinished, r.Schemas = true, schemas
	return r.command(image, f.reportKey())
}

// saveReport replaces a draft. After an error the draft stays, which a repeated failover finishes.
func (f *failover) saveReport(r storedReport, key string) {
	if image := f.broker.Store.Catalog(); image.HasDocument(key) {
		_ = f.broker.Change(r.command(image, key)[0])
	}
}

// repeatReport makes the result that of the earlier failover with the same pattern, or else of all that have had a
// selected topic. It reports whether there is one.
func (f *failover) repeatReport() bool {
	image := f.broker.Store.Catalog()
	var keys []string
	reports := map[string]storedReport{}
	for _, key := range slices.Backward(documentKeys(image, reportPrefix+f.link.Name+"/")) {
		var r storedReport
		image.Document(key, &r)
		reports[key] = r
		if r.Pattern == f.request.Topics {
			keys = []string{key}
			break
		}
		if slices.ContainsFunc(r.Report.Topics, func(t TopicStatus) bool { return f.pattern.MatchString(t.Topic) }) {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		return false
	}
	all := Failover{Repeated: true, Confirmed: true, Fenced: true, GroupsAt: reports[keys[len(keys)-1]].Report.GroupsAt}
	for _, key := range keys {
		addReport(&all, f.finishReport(reports[key], key))
	}
	f.result, f.Notes = all, nil
	return true
}

// finishReport does what an interrupted failover has left undone, and returns its report.
func (f *failover) finishReport(r storedReport, key string) Failover {
	if !r.Unfinished {
		return r.Report
	}
	f.result, f.Notes = r.Report, nil
	f.ownSchemas(r.Schemas)
	f.notef("the failover was interrupted after it took effect, so its offsets and counts are from just before that")
	r.Report, r.Unfinished = f.stored().Report, false
	f.saveReport(r, key)
	return r.Report
}

func addReport(all *adminapi.MirrorFailover, r Failover) {
	all.Confirmed = all.Confirmed && r.Confirmed
	all.Fenced = all.Fenced && r.Fenced
	all.RepairRegistry = all.RepairRegistry || r.RepairRegistry
	all.Topics = append(all.Topics, r.Topics...)
	all.Groups = append(all.Groups, r.Groups...)
	all.GroupsInUse = append(all.GroupsInUse, r.GroupsInUse...)
	all.Offsets = append(all.Offsets, r.Offsets...)
	all.Missing = append(all.Missing, r.Missing...)
	all.Notes = append(all.Notes, r.Notes...)
}
