package partition

// Replay calls [Log.Replay].
func Replay(l *Log, offset int64, do func(batches []byte) error) error { return l.Replay(offset, do) }
