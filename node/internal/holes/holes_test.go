package holes

import (
	"reflect"
	"slices"
	"testing"

	"millrace/partition"
)

// setOf returns the positions of the bits that are set.
func setOf(bits int) (s Set) {
	for i := int64(0); bits>>i != 0; i++ {
		switch n := len(s); {
		case bits>>i&1 == 0:
		case n > 0 && s[n-1].End == i:
			s[n-1].End++
		default:
			s = append(s, partition.OffsetRange{Start: i, End: i + 1})
		}
	}
	return s
}

func TestSetsAgreeWithBits(t *testing.T) {
	for a := range 128 {
		for b := range 128 {
			x, y := setOf(a), setOf(b)
			got := []any{x.Without(y), x.Intersect(y), x.Covers(y)}
			want := []any{setOf(a &^ b), setOf(a & b), a&b == b}
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("difference, intersection and coverage of %v and %v: got %v, want %v", x, y, got, want)
			}
		}
	}
}

func TestJudge(t *testing.T) {
	all, part := setOf(0b111), setOf(0b010)
	for _, c := range []struct {
		name     string
		others   []*Report
		previous Set
		want     Verdict
	}{
		{"only replica", nil, nil, Verdict{all, true}},
		{"all lack it", []*Report{{Missing: all}, {Missing: all}}, nil, Verdict{all, true}},
		{"one has some", []*Report{{Missing: all}, {Missing: part}}, nil, Verdict{part, false}},
		{"one is silent", []*Report{{Missing: all}, nil}, nil, Verdict{}},
		{"one is silent after its report", []*Report{nil}, all, Verdict{all, false}},
		{"one was restored", []*Report{{}, nil}, all, Verdict{}},
		{"one has an unread file", []*Report{{Missing: all, Unread: true}}, nil, Verdict{all, false}},
	} {
		if got := Judge(Report{Missing: all}, c.others, c.previous); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestReportEncoding(t *testing.T) {
	want := Report{Missing: setOf(0b110010), Unread: true}
	b := want.AppendTo(nil)
	if got, err := DecodeReport(b); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	slices.Reverse(want.Missing)
	for _, bad := range [][]byte{nil, b[:len(b)-1], append(b, 0), want.AppendTo(nil), {0, 0xff, 0xff, 0x7f}} {
		if got, err := DecodeReport(bad); err == nil {
			t.Errorf("decoding %x: got %v, want an error", bad, got)
		}
	}
}
