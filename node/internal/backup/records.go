package backup

import (
	"slices"

	"millrace/partition/batch"
	"millrace/partition/remote"
)

// eachRecord downloads and visits the records of a plan, without markers. A record is valid only during the call.
func (s *Service) eachRecord(p *plan, visit func(*batch.Record)) error {
	from, err := s.readers(slices.ContainsFunc(p.Pieces, func(x piece) bool { return x.InTier }))
	if err != nil {
		return err
	}
	coders := batch.NewCoders()
	for _, piece := range p.Pieces {
		r, dir := from.reader(piece.InTier), p.dir(piece.Area)
		x, err := remote.ConfirmedIndex(r, dir, &piece.Extent)
		if err != nil {
			return err
		}
		if err := r.Stream(dir, &piece.Extent, blocksOf(x, piece.From, piece.To), func(k remote.Chunk) error {
			return batch.Batches(k.Buffer.Bytes(), func(h *batch.Header, one []byte) error {
				if h.Control() || h.LastOffset() < piece.From || h.BaseOffset >= piece.To {
					return nil
				}
				return readBatch(one, coders, visit)
			})
		}); err != nil {
			return err
		}
	}
	return nil
}

func readBatch(one []byte, coders *batch.Coders, visit func(*batch.Record)) error {
	records, err := batch.Read(one, coders, 0)
	if err != nil {
		return err
	}
	for r := new(batch.Record); records.Next(r); {
		visit(r)
	}
	return records.Err()
}
