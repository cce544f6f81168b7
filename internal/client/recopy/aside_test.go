package recopy

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/base/crc"
	"millrace/node/aside"
	"millrace/node/aside/copyread"
	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
)

// memoryCopy is a set-aside copy, and the disk that has its files.
type memoryCopy struct {
	host.Disk
	copy  aside.Copy
	files map[string][]byte
}

type memoryFile struct {
	host.File
	data *bytes.Reader
}

func (f memoryFile) ReadAt(p []byte, at int64) (int, error) { return f.data.ReadAt(p, at) }
func (f memoryFile) Size() (int64, error)                   { return f.data.Size(), nil }
func (f memoryFile) Close() error                           { return nil }

func (m *memoryCopy) Open(name string, _ host.Mode) (host.File, error) {
	if data, exists := m.files[name]; exists {
		return memoryFile{data: bytes.NewReader(data)}, nil
	}
	return nil, host.ErrNotExist
}

// addSegment adds a file with one offset for each letter, and returns its name. The letters are p for a plain record,
// t and u for those of two transactional producers, C and A for t's commit and abort, and _ for a compacted record.
func (m *memoryCopy) addSegment(t *testing.T, base int64, letters string) string {
	s := partition.SegmentInfo{Base: base, End: base + int64(len(letters)), Generation: int64(len(m.files))}
	var file []byte
	first := int64(-1)
	for i, letter := range letters {
		offset := base + int64(i)
		h := batch.Header{ProducerID: 't', Attributes: batch.TransactionalBit}
		switch letter {
		case '_':
			s.Sparse = true
			continue
		case 'p':
			h = batch.Header{ProducerID: batch.NoProducer}
		case 't':
			if first < 0 {
				first = offset
			}
		case 'u':
			h.ProducerID = 'u'
		}
		b, err := batch.Encode(nil, h, []batch.Record{{Timestamp: 1, Value: fmt.Append(nil, offset)}}, nil)
		if letter == 'C' || letter == 'A' {
			b, err = batch.EncodeMarker(nil, h, batch.EndMarker{Commit: letter == 'C', First: first}, 1)
			first = -1
		}
		if err != nil {
			t.Fatal(err)
		}
		batch.StampOffset(b, offset, 0)
		s.Sum = crc.Update(s.Sum, b[:16])
		file = append(file, b...)
	}
	s.Bytes = int64(len(file))
	m.copy.Log.Segments = append(m.copy.Log.Segments, s)
	m.copy.Log.End = max(m.copy.Log.End, s.End)
	if m.files == nil {
		m.files = map[string][]byte{}
	}
	m.files[s.Path(aside.Dir(""))] = file
	return s.Path(aside.Dir(""))
}

// read returns the values of the committed records from start up to end.
func (m *memoryCopy) read(t *testing.T, start, end int64) (values []string, _ *committedCopy) {
	from := AsideCopy{Copy: copyread.Describe(&m.copy), Reader: copyread.Reader{Copy: &m.copy, Disk: m}}
	c, err := readCommitted(t.Context(), from, offsetSet{{Start: start, End: end}})
	if err != nil {
		t.Fatal(err)
	}
	err = c.each(t.Context(), 0, end, func(r *kgo.Record) error {
		values = append(values, string(r.Value))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return values, c
}

func TestCopyYieldsCommittedRecords(t *testing.T) {
	for name, c := range map[string]struct {
		segments   map[int64]string
		start, end int64
		// want has the values, the number of undecided records, and the unreadable offsets.
		want string
	}{
		"transactions":               {map[int64]string{0: "ptAut", 5: "pCtp"}, 0, 9, "[0 4 5 8] 2 []"},
		"marker after the range":     {map[int64]string{0: "tttpC"}, 1, 2, "[1] 0 []"},
		"begun before the range":     {map[int64]string{0: "tCtputCp"}, 5, 8, "[2 5 7] 0 []"},
		"only its marker is missing": {map[int64]string{0: "ptpC"}, 3, 4, "[1] 0 []"},
		"compacted":                  {map[int64]string{0: "_t_", 3: "__", 5: "Cp"}, 0, 7, "[1 6] 0 []"},
		"a hole may hide an abort":   {map[int64]string{0: "pt", 3: "tC"}, 0, 5, "[0 3] 1 [{2 3}]"},
		"overlapping parts":          {map[int64]string{0: "ppp", 1: "ppp"}, 0, 4, "[0 1 2 3] 0 []"},
	} {
		m := new(memoryCopy)
		for base, letters := range c.segments {
			m.addSegment(t, base, letters)
		}
		values, read := m.read(t, c.start, c.end)
		if got := fmt.Sprint(values, read.undecided, read.unreadable); got != c.want || read.problems != nil {
			t.Errorf("%s: got %s and the problems %q, want %s and none", name, got, read.problems, c.want)
		}
	}
}

// TestCorruptCopyIsSalvaged flips each bit of a file. That must cost few records, be reported, and never yield an
// aborted record.
func TestCorruptCopyIsSalvaged(t *testing.T) {
	for _, letters := range []string{"ptpAtCpppp", "ptpAtCpp_p", "tppA_p_ptC"} {
		m := new(memoryCopy)
		name := m.addSegment(t, 0, letters)
		want, _ := m.read(t, 0, 10)
		file := m.files[name]
		for bit := range 8 * len(file) {
			file[bit/8] ^= 1 << (bit % 8)
			got, read := m.read(t, 0, 10)
			file[bit/8] ^= 1 << (bit % 8)
			invented := slices.ContainsFunc(got, func(v string) bool { return !slices.Contains(want, v) })
			unreported := len(got) < len(want) && (read.problems == nil || read.unreadable == nil)
			if invented || unreported || len(got) < len(want)-2 {
				t.Fatalf("%s, bit %d: got %v, %q and %v unreadable; want most of %v, and any loss reported",
					letters, bit, got, read.problems, read.unreadable, want)
			}
		}
	}
}

func TestLostFilesOfACopyAreReported(t *testing.T) {
	m := new(memoryCopy)
	truncated, missing := m.addSegment(t, 0, "ppp"), m.addSegment(t, 3, "ppp")
	m.addSegment(t, 4, "ppp")
	log := &m.copy.Log
	log.Segments, log.Damaged = log.Segments[:2], log.Segments[2:]
	m.files[truncated] = m.files[truncated][:len(m.files[truncated])-1]
	delete(m.files, missing)
	values, read := m.read(t, 0, 7)
	const want = "[0 1 4 5 6] [{2 4}]"
	named := slices.Contains(read.problems, missing+" is missing") &&
		slices.Contains(read.problems, truncated+" is truncated")
	if got := fmt.Sprint(values, read.unreadable); got != want || !named {
		t.Errorf("got %s and %q, want %s and both files", got, read.problems, want)
	}
}

func TestPresenceSearchSpansWindows(t *testing.T) {
	m := new(memoryCopy)
	m.addSegment(t, 0, "pp_ppppp")
	_, c := m.read(t, 0, 8)
	c.TopicID = "own"
	search := presenceSearch{topic: c.TopicID, limit: 3, elsewhere: func(w *window) error {
		return c.each(t.Context(), 1, 8, func(r *kgo.Record) error {
			if r.Offset == 5 {
				r.Value = []byte("another record at the same offset")
			}
			restored := new(rangeCopy).newRecord(r) // as by release 0.5.0
			switch r.Offset {
			case 3:
				restored = (&asideRange{source: c}).newRecord(r)
			case 6: // an original of the destination
				restored = r
			case 7:
				other := *c
				other.TopicID = "another"
				restored = (&asideRange{source: &other}).newRecord(r)
			}
			w.visit(restored, "destination")
			return nil
		})
	}}
	err := search.run(t.Context(), c, 0)
	if got, want := fmt.Sprint(search.present, search.assumed), "[{1 5}] 2"; err != nil || got != want {
		t.Errorf("got %s and %v, want %s", got, err, want)
	}
}
