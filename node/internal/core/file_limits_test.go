package core

import "testing"

func TestFilesAreShared(t *testing.T) {
	if s := shareFiles(0, 32); s != (fileShares{}) {
		t.Errorf("of an unknown number nothing is shared: %+v", s)
	}
	for _, files := range []int{200, 256, 1024, 20_000, 1 << 20} {
		s := shareFiles(files, 32)
		if s.Connections < 8 || s.Open < 8 || s.perWriter(4) < 2 {
			t.Errorf("of %d files: %+v", files, s)
		}
		// Segments have an index beside them.
		if used := s.Connections + 2*s.Accepted + 2*s.Open + 2*s.Writing + fixedFiles; files >= 256 && used > files {
			t.Errorf("of %d files %d are given away: %+v", files, used, s)
		}
	}
	if n := shareFiles(20_000, 32).Connections; n < 10_000 {
		t.Errorf("of 20,000 files %d are for connections", n)
	}
	if s := shareFiles(1<<20, 2); s.Open != 1000 || s.perWriter(4) != 250 || s.Connections < 100_000 {
		t.Errorf("of very many files: %+v", s)
	}
}

func TestOpenSegmentsFollowTheCores(t *testing.T) {
	for _, c := range []struct{ cores, files, want int }{
		{2, 1 << 20, 1000}, {32, 65536, 1000}, {32, 1 << 19, 4096}, {32, 1 << 20, 8000},
	} {
		s := newSettings(Config{Cores: c.cores, Files: c.files}, nil)
		o := s.StoreOptions().Partitions
		if writing := o.Writers * o.OpenWriters; o.OpenFiles != c.want || writing > c.want || writing < c.want-o.Writers {
			t.Errorf("%+v: got %d segments open for reading and %d for writing", c, o.OpenFiles, writing)
		}
		want := min(shareFiles(c.files, 0).Connections, defaultConnections)
		if got := s.fileShares().Connections; got < want {
			t.Errorf("%+v: got %d connections, want at least %d", c, got, want)
		}
	}
}
