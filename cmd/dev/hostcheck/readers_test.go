package main

import (
	"go/ast"
	"go/parser"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// theReader is the package that reads ranges of records, with the limit on decompression.
const theReader = "internal/client/logread/"

var (
	// notTheProduct has the programs that test Millrace as an independent client would.
	notTheProduct = []string{".ci/", "chaos/", "cmd/dev/", "cmd/internal/", "examples/"}
	// fetchingNames send a Fetch request, or decode its batches.
	fetchingNames = []string{
		"kgo.ProcessFetchPartition", "kgo.DefaultDecompressor", "kgo.MaxDecompressBatchBytes", "kmsg.FetchRequest",
		"kmsg.NewFetchRequest", "kmsg.NewPtrFetchRequest",
	}
	// consumers may poll a franz-go consumer, because they follow partitions without an end.
	consumers = map[string]string{
		"cmd/millrace/internal/benchcmd/":         "measures what a consumer gets",
		"cmd/millrace/internal/recordcmd/":        "`consume` follows topics, also as a member of a group",
		"internal/server/web/restproxy/consumer/": "follows its assignment, and decompresses with a logread.Decoder",
	}
)

// readsRecords reports whether an expression fetches records by itself, or polls a consumer for them.
func readsRecords(n ast.Node) (fetches, polls bool) {
	s, ok := n.(*ast.SelectorExpr)
	if !ok {
		return false, false
	}
	return slices.Contains(fetchingNames, types.ExprString(s)), s.Sel.Name == "PollFetches" || s.Sel.Name == "PollRecords"
}

func TestReadsRecords(t *testing.T) {
	for code, want := range map[string][2]bool{
		"kgo.DefaultDecompressor": {true, false},
		"r.client.PollFetches":    {false, true},
		"wire.NewFetchRequest":    {false, false},
	} {
		e, err := parser.ParseExpr(code)
		if fetches, polls := readsRecords(e); err != nil || [2]bool{fetches, polls} != want {
			t.Errorf("%s: got %t, %t, %v; want %v", code, fetches, polls, err, want)
		}
	}
}

// TestOneReader keeps a second loop from forgetting a limit, a quota or a new leader.
func TestOneReader(t *testing.T) {
	used := map[string]bool{}
	for _, s := range sources(t) {
		inside := func(dir string) bool { return strings.HasPrefix(s.name, dir) }
		if s.test || inside(theReader) || slices.ContainsFunc(notTheProduct, inside) {
			continue
		}
		dir := s.name[:strings.LastIndexByte(s.name, '/')+1]
		for n := range ast.Preorder(s.file) {
			fetches, polls := readsRecords(n)
			used[dir] = used[dir] || polls
			if fetches || (polls && consumers[dir] == "") {
				t.Errorf("%s: got %s, want package %s", s.name, types.ExprString(n.(ast.Expr)), theReader)
			}
		}
	}
	for dir := range consumers {
		if !used[dir] {
			t.Errorf("%s: got no consumer, want it removed from consumers", dir)
		}
	}
}
