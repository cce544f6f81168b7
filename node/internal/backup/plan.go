package backup

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/buckets"
	"millrace/partition"
	"millrace/partition/history"
	"millrace/partition/remote"
)

var errOtherHistory = errors.New("the only object with these offsets has the records of another history")

// planOptions say what to restore of a partition.
type planOptions struct {
	// Version and Claim are those of the manifest. Version is 0 if no backup has the partition.
	Version int
	Claim   buckets.Claim
	// Superseded are the claims whose uploads are left out.
	Superseded buckets.History
	// Disputed are the claims under which a copy of their cluster may have uploaded.
	Disputed buckets.History `json:",omitempty"`
	// InTier means that the backup is in the bucket of remote.storage.url.
	InTier bool
	// Newer adds what tiered storage has uploaded since. Expires says that the topic has a retention limit, and Purged
	// that it was deleted, so that those uploads may be partly gone.
	Newer, Expires, Purged bool
	// Adopt leaves tiered extents in the bucket, where that is possible.
	Adopt bool
	// ReadAll also reads what the load would download and verify anyway.
	ReadAll bool
	// KeepCommits is adminapi.RestoreRequest.PartialTransactions.
	KeepCommits bool
	// Expired and AcceptUnknown are the request's Expired and AcceptUnknownHistory.
	Expired       bool `json:",omitempty"`
	AcceptUnknown bool `json:",omitempty"`
	// AcceptDisputed uses uploads under a disputed claim, with a warning. Within one topic that mixes no histories.
	AcceptDisputed bool `json:",omitempty"`
}

// plan says where the records of a partition come from. Its pieces and gaps cover all offsets from Start to End.
type plan struct {
	Source     partition.ID
	Start, End int64
	Pieces     []piece
	Missing    []Gap
	// The first Adopted pieces stay in the bucket. Epochs are their leader epochs.
	Adopted int
	Epochs  []partition.EpochStart
	// Epoch is at least every leader epoch that the partition is known to have had.
	Epoch int32
	// Commit markers from AbortFrom on become abort markers. Aborted counts them.
	AbortFrom int64
	Aborted   int
	// Oldest is the time by which retention would judge the first records, and Newest the entry time of the last tiered
	// ones, in Unix milliseconds.
	Oldest, Newest int64
	Bytes          int64
	Warning        string
	// History describes the offsets that are restored as they were written. It is zero if none is recorded.
	History history.History `json:",omitzero"`
	Omitted []omission      `json:",omitempty"`
}

// piece is the offsets From <= offset < To of an extent.
type piece struct {
	location
	From, To int64
}

// readers are the buckets, for reading only.
type readers struct{ tier, backup remote.Reader }

func (s *Service) readers(needsTier bool) (readers, error) {
	r := readers{backup: s.bucket.Client}
	if s.buckets.Tier != nil {
		r.tier = s.buckets.Tier.Client
	} else if needsTier {
		return r, buckets.Refusef("broker %d has no %s", s.broker.Config.NodeID, config.RemoteURL)
	}
	return r, nil
}

func (r readers) reader(inTier bool) remote.Reader {
	if inTier {
		return r.tier
	}
	return r.backup
}

func (p *plan) dir(area string) string { return remote.Dir(area, p.Source.Topic, p.Source.Index) }

type planner struct {
	plan
	planOptions
	readers
	job *partitionJob
	// verified, if not nil, has the extents that need not be read again, by their prefix.
	verified map[string]bool

	// saved are the candidates that the backup names.
	candidates, saved []*candidate
	// unproved means that newer extents are used without evidence that they continue the backup.
	unproved bool
	// used is the candidate of each piece.
	used     []*candidate
	listings map[location]map[remote.Upload]listedUpload
	// After the backup, the offsets below expiredBelow have expired.
	expiredBelow int64
	scan         transactionScan
}

// planPartition finds a readable extent for every offset that it can, and records the others as gaps.
func (s *Service) planPartition(j *partitionJob, verified map[string]bool) (*plan, error) {
	r, err := s.readers(j.Plan.InTier || j.Plan.Newer)
	if err != nil {
		return nil, err
	}
	p := &planner{planOptions: *j.Plan, readers: r, job: j, verified: verified, listings: map[location]map[remote.Upload]listedUpload{}}
	p.Source, p.AbortFrom, p.scan = j.ID, j.Stored.End, newTransactionScan()
	if p.KeepCommits {
		p.AbortFrom = math.MaxInt64
	}
	if err := p.findCandidates(); err != nil {
		return nil, err
	}
	for offset := p.Start; offset < p.End; {
		i := slices.IndexFunc(p.candidates, func(c *candidate) bool {
			return max(c.Extent.Start, c.unreadableUntil) <= offset && offset < c.Extent.End
		})
		if i < 0 {
			offset = p.addGap(offset)
		} else if offset, err = p.addPiece(p.candidates[i], offset); err != nil {
			return nil, err
		}
	}
	p.Start = p.End
	if len(p.Pieces) > 0 {
		p.Start = p.Pieces[0].From
	}
	p.History = recordedOnly(p.History.Until(p.unchangedUntil()))
	if p.Adopt {
		err = p.adopt()
	}
	return &p.plan, err
}

// unchangedUntil returns the first offset at which the restored log may differ from its source. From there on it must not
// keep the source's history, which would prove to others that it has the same records.
func (p *plan) unchangedUntil() int64 {
	until := p.End
	if p.Aborted > 0 {
		until = min(until, p.AbortFrom)
	}
	for _, g := range p.Missing {
		if !p.isAsByRetention(g) {
			until = min(until, g.Start)
		}
	}
	return until
}

// isAsByRetention reports whether a gap only raises the log start.
func (p *plan) isAsByRetention(g Gap) bool {
	return g.Expired && (len(p.Pieces) == 0 || g.End <= p.Pieces[0].From)
}

func (p *planner) listing(inTier bool, area string) (listed map[remote.Upload]listedUpload, err error) {
	key := location{InTier: inTier, Area: area}
	if p.listings[key] == nil {
		p.listings[key], err = listUploads(p.reader(inTier), p.dir(area))
	}
	return p.listings[key], err
}

func (p *planner) readIndex(c *candidate) (err error) {
	if c.index == nil {
		c.index, err = remote.ConfirmedIndex(p.reader(c.InTier), p.dir(c.Area), &c.Extent)
	}
	return err
}

// addGap records that no candidate has an offset, and returns the next offset to try.
func (p *planner) addGap(offset int64) int64 {
	g, backedUp := Gap{Start: offset, End: p.End, Reason: "the bucket has no object with them"}, p.job.Stored.End
	for _, c := range p.candidates {
		if next := max(c.Extent.Start, c.unreadableUntil); next > offset {
			g.End = min(g.End, next)
		}
		if c.Extent.Start <= offset && offset < c.unreadableUntil {
			g.Reason = c.cause.Error()
		}
	}
	switch {
	case offset < p.job.Stored.Start: // with planOptions.Expired
		g.End, g.Expired, g.Reason = min(g.End, p.job.Stored.Start), true, ""
	case offset < backedUp:
		g.End = min(g.End, backedUp)
	case offset < p.expiredBelow:
		g.End, g.Expired, g.Reason = min(g.End, p.expiredBelow), true, ""
	case p.Purged:
		p.End, p.Warning = offset, "it was deleted, and so were some of the records that it uploaded after the backup"
		return offset
	}
	p.scan.gap()
	if n := len(p.Missing); n > 0 && p.Missing[n-1].End == offset && p.Missing[n-1].Expired == g.Expired {
		p.Missing[n-1].End = g.End
	} else {
		p.Missing = append(p.Missing, g)
	}
	return g.End
}

// addPiece takes what is readable of a candidate from an offset on, and returns the offset after that.
func (p *planner) addPiece(c *candidate, from int64) (int64, error) {
	e := &c.Extent
	to, err := p.read(c, from, min(e.End, p.End))
	switch {
	case errors.Is(err, errOtherHistory):
		c.unreadableUntil, c.cause = e.End, err
	case remote.Unreadable(err):
		c.unreadableUntil, c.cause = e.End, err
		if c.index != nil && c.index.Find(to) < len(c.index.Blocks)-1 {
			c.unreadableUntil = c.index.Blocks[c.index.Find(to)].End
		}
	case err != nil:
		return 0, err
	}
	if to == from {
		return to, nil
	}
	if c.index.History.End > p.History.End && c.index.History.Recorded() && !p.unproved {
		p.History = c.index.History
	}
	p.Pieces, p.used = append(p.Pieces, piece{c.location, from, to}), append(p.used, c)
	for _, k := range blocksOf(c.index, from, to) {
		p.Bytes += int64(k.Bytes)
		if p.Oldest <= 0 {
			p.Oldest = cmp.Or(max(k.MaxTimestamp, 0), e.Wall)
		}
	}
	if to > p.job.Stored.End {
		p.Newest = max(p.Newest, e.Wall)
	}
	return to, nil
}

// blocksOf returns the blocks with the offsets from <= offset < to.
func blocksOf(x *remote.Index, from, to int64) []remote.Block {
	return x.Blocks[x.Find(from):min(x.Find(to-1)+1, len(x.Blocks))]
}

// read checks a range of a candidate as thoroughly as the options demand. It returns up to where that has succeeded.
func (p *planner) read(c *candidate, from, to int64) (int64, error) {
	if err := p.readIndex(c); err != nil {
		return from, err
	}
	if history.Compare(c.index.History, p.History).Conflicts() {
		return from, errOtherHistory
	}
	dir := p.dir(c.Area)
	prefix := c.Extent.Prefix(dir)
	if p.verified[prefix] {
		return to, nil
	}
	if !p.mustRead(c.location, to) {
		listed, err := p.listing(c.InTier, c.Area)
		if err != nil {
			return from, err
		}
		if listed[c.Extent.Upload].parts == c.Extent.Parts {
			p.scan.skip(p.job.Stored.Tiered)
			return to, nil
		}
	}
	reached, blocks := from, blocksOf(c.index, from, to)
	if err := p.reader(c.InTier).Stream(dir, &c.Extent, blocks, func(k remote.Chunk) error {
		reached = min(k.End, to)
		return p.scan.add(&p.plan, k.Buffer.Bytes(), from, to)
	}); err != nil {
		return reached, err
	}
	if p.verified != nil && len(blocks) == len(c.index.Blocks) {
		p.verified[prefix] = true
	}
	return to, nil
}

// mustRead reports whether the plan needs the records of an extent up to an offset. Otherwise a listing of its parts is enough.
func (p *planner) mustRead(l location, to int64) bool {
	// Only its records show whether a later extent has transactions that the backup's cut does not cover.
	later := l.Area == remote.Topics && to > p.job.Stored.Tiered
	outcomesIgnored := p.job.Quick && p.KeepCommits
	if later && !outcomesIgnored {
		return true
	}
	if p.Adopt && l.isTiered() { // the load will not read it
		return !p.job.Quick
	}
	return p.ReadAll
}

// adopt chooses the pieces that stay in the bucket: whole, intact extents whose transactions keep their outcome.
func (p *planner) adopt() error {
	limit := p.scan.firstChanged()
	for i, c := range p.used {
		whole := c.unreadableUntil == 0 && p.Pieces[i].To == c.Extent.End
		ascends := i == 0 || c.Extent.Start > p.used[i-1].Extent.Start
		if !c.isTiered() || !whole || !ascends || c.Extent.End > limit {
			break
		}
		p.Adopted++
		p.Epochs = appendEpochs(p.Epochs, c.index.Epochs)
	}
	if p.tier == nil {
		return nil
	}
	// New uploads must have higher epochs than all in the bucket, also than those that this restore leaves out.
	listed, err := p.listing(true, remote.Topics)
	for u := range listed {
		if u.Epoch < catalog.MaxEpochBase/2 {
			p.Epoch = max(p.Epoch, u.Epoch)
		}
	}
	if n := len(p.Epochs); n > 0 {
		p.Epoch = max(p.Epoch, p.Epochs[n-1].Epoch)
	}
	return err
}

// appendEpochs appends those of an extent's leader epochs that keep the list ascending.
func appendEpochs(all []partition.EpochStart, epochs []remote.Epoch) []partition.EpochStart {
	for _, e := range epochs {
		n := len(all)
		ascends := n == 0 || (e.Epoch > all[n-1].Epoch && e.Start > all[n-1].Start)
		if e.Epoch >= 0 && ascends {
			all = append(all, partition.EpochStart(e))
		}
	}
	return all
}
