package partition

// blockBytes is the unit in which common file systems allocate space.
const blockBytes = 4096

// DiskBytes returns the space that the files of the local segments take. Each file takes whole blocks, so a log of tiny
// segments takes many times its Bytes.
func (v *View) DiskBytes() (bytes int64) {
	inBlocks := func(size int64) int64 { return (size + blockBytes - 1) / blockBytes * blockBytes }
	for i := range v.Segments() {
		s := &v.segment(i).info
		bytes += inBlocks(s.Bytes) + inBlocks(s.Entries*indexEntryBytes)
	}
	return bytes
}

// OldestWall returns the entry time of the first batch in the local segments, or -1 if there is none.
func (v *View) OldestWall() int64 {
	for i := range v.Segments() {
		if s := &v.segment(i).info; s.Bytes > 0 && s.FirstWall >= 0 {
			return s.FirstWall
		}
	}
	return -1
}
