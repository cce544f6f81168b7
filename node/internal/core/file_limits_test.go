package core

import "testing"

func TestFilesAreShared(t *testing.T) {
	if s := shareFiles(0); s != (fileShares{}) {
		t.Errorf("of an unknown number nothing is shared: %+v", s)
	}
	for _, files := range []int{200, 256, 1024, 20_000, 1 << 20} {
		s := shareFiles(files)
		if s.Connections < 8 || s.Open < 8 || s.perWriter(4) < 2 {
			t.Errorf("of %d files: %+v", files, s)
		}
		// Segments have an index beside them.
		if used := s.Connections + 2*s.Accepted + 2*s.Open + 2*s.Writing + fixedFiles; files >= 256 && used > files {
			t.Errorf("of %d files %d are given away: %+v", files, used, s)
		}
	}
	if n := shareFiles(20_000).Connections; n < 10_000 {
		t.Errorf("of 20,000 files %d are for connections", n)
	}
	if s := shareFiles(1 << 20); s.Open != 1000 || s.perWriter(4) != 250 || s.Connections < 100_000 {
		t.Errorf("of very many files: %+v", s)
	}
}
