package repair

import (
	"errors"
	"slices"

	"millrace/node/host"
	"millrace/node/internal/holes"
	"millrace/node/shard"
	"millrace/node/store/internal/peercall"
	"millrace/partition"
)

var errUnrepairable = errors.New("no replica has these records")

// compareHoles asks the other replicas what they lack after a repair has failed, and tells the shard which offsets are
// missing everywhere. Each attempt asks again, because an operator may restore a file.
func (f *Filler) compareHoles(j *fillJob, l shard.Lack) holes.Verdict {
	sources := f.sources(j)
	own := holes.Report{Missing: l.Wanted, Unread: j.salvageIncomplete}
	if len(sources) == 0 {
		return holes.Judge(own, nil, nil)
	}
	image := f.o.Node.Catalog()
	if image.Fence(j.shard.ID()) != nil {
		return holes.Verdict{}
	}
	j.report.Store(&own)
	if !f.shardOwns(j) {
		return holes.Verdict{}
	}
	if !own.Missing.Covers(l.Log.View().Holes()) {
		f.o.Node.RequestCheckpoint() // no replica can read the salvaged batches before that
	}
	var others []*holes.Report
	for _, from := range sources {
		lost := func(m shard.Member) bool { return m.Node == from.node && image.DeclaredLost(m.Directory) }
		if from.number != 0 || !slices.ContainsFunc(j.shard.Members(), lost) {
			others = append(others, f.askHoles(j, from))
		}
	}
	verdict := holes.Judge(own, others, l.Unrepairable)
	if !slices.Equal(verdict.Unrepairable, l.Unrepairable) {
		j.shard.SetUnrepairable(l.Log, verdict.Unrepairable)
	}
	return verdict
}

// askHoles returns another replica's report, or nil if it gives none.
func (f *Filler) askHoles(j *fillJob, from fillSource) *holes.Report {
	if !f.o.Node.Alive(from.node) {
		return nil
	}
	w := peercall.SegmentRequest{Shard: from.shard, ID: j.id}
	b, err := f.o.Peers.Call(from.node, peercall.Holes, w.Encode(), f.o.Peers.Deadline(fillTimeout))
	if err != nil {
		return nil
	}
	defer b.Release()
	response, err := peercall.ReadFillResponse(b.Bytes())
	if err != nil {
		return nil
	}
	report, err := holes.DecodeReport(response)
	if err != nil {
		return nil
	}
	return &report
}

// serveHoles reports the offsets that the local replica still lacks after a failed repair.
func (f *Filler) serveHoles(local *shard.Shard, id partition.ID) []host.Part {
	l, ok := f.askMissing(fillRequest{local, id})
	l.Release()
	if !ok || l.Log == nil {
		return peercall.FillResponse(peercall.FillNotHere)
	}
	// Until the first attempt after a start has ended, the stored verdict holds, but permits no discarding.
	report := holes.Report{Missing: l.Unrepairable, Unread: true}
	if j, ok := f.known.Load().Get(fillKey{local.ID(), id}); ok && len(j.report.Load().Missing) > 0 {
		report = *j.report.Load()
	}
	report.Missing = report.Missing.Intersect(l.Wanted)
	return []host.Part{{Bytes: report.AppendTo([]byte{peercall.FillVersion, peercall.FillOK})}}
}
