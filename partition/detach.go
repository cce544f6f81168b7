package partition

// Detach takes the place of Checkpointed for a dropped log whose files are to be kept. After their last reader, another
// task calls save, which moves them elsewhere. The directory is then deleted, unless save has failed.
func (l *Log) Detach(save func() error) {
	if l.closed {
		return
	}
	l.closed, l.save = true, save
	for _, g := range l.awaitingDurable {
		g.ref.Release()
	}
	l.awaitingDurable = nil
	l.dirRef.Release()
}

// Path returns the path of the segment's batches in a partition's directory.
func (s *SegmentInfo) Path(dir string) string {
	return segmentName(dir, s.Base, s.Generation) + logSuffix
}
