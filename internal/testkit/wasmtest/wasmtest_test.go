package wasmtest

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// The tests that run guests are in cmd/millrace/internal/simtestcmd.

func TestNarrow(t *testing.T) {
	for text, want := range map[string]string{
		"":                        "^TestOrders$",
		"Orders":                  "^TestOrders$",
		"Other":                   "",
		"Test|Orders":             "^TestOrders$",
		"(Other|Orders)/paid":     "^TestOrders$/paid",
		"Other/a|Orders/b|Test/c": "^TestOrders$/b|^TestOrders$/c",
		`[/|O]rders/a\/b/c`:       `^TestOrders$/a\/b/c`,
	} {
		p, err := ParsePattern(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := p.Narrow("TestOrders"); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
		// A replay passes the narrowed pattern, and must give the guest the same arguments.
		if again, _ := ParsePattern(want); want != "" && again.Narrow("TestOrders") != want {
			t.Errorf("%q: got %q, want it unchanged", want, again.Narrow("TestOrders"))
		}
	}
}

func TestSplitQuoted(t *testing.T) {
	got := splitQuoted(` -mod=vendor '-ldflags=-s -tags=x'  "-tags=a b" -race` + "\n")
	if want := []string{"-mod=vendor", "-ldflags=-s -tags=x", "-tags=a b", "-race"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLongOutputKeepsItsEnds(t *testing.T) {
	var c clipped
	c.add([]byte("start"))
	for range 5 {
		c.add(make([]byte, keptBytes))
	}
	c.add([]byte("end"))
	got := c.bytes()
	hasEnds := bytes.HasPrefix(got, []byte("start")) && bytes.HasSuffix(got, []byte("end"))
	if !hasEnds || !bytes.Contains(got, []byte("[12582920 bytes of output are left out]")) {
		t.Errorf("got %q, want both ends and the size of the middle", bytes.ReplaceAll(got, []byte{0}, nil))
	}
}

func TestTrimRemovesTheOldestEntries(t *testing.T) {
	cache, now := Cache(t.TempDir()), time.Now()
	var dirs []string
	for age := range 4 {
		dir, err := cache.entry("code", []byte{byte(age)})
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "code"), make([]byte, 100), 0o666); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(dir, time.Time{}, now.Add(-time.Duration(age)*time.Hour)); err != nil {
			t.Fatal(err)
		}
		dirs = append(dirs, dir)
	}
	for _, step := range []struct {
		limit int64
		kept  int
	}{{400, 4}, {399, 3}, {0, 2}} {
		cache.trim(step.limit, now.Add(-90*time.Minute))
		for age, dir := range dirs {
			if _, err := os.Stat(dir); (err == nil) != (age < step.kept) {
				t.Errorf("limit %d: got %v for entry %d, want the newest %d kept", step.limit, err, age, step.kept)
			}
		}
	}
}

func TestOnlyTheUsersGoroutinesAreShown(t *testing.T) {
	const dump = `fatal error: time limit

goroutine 7 gp=0x1c0 m=nil [chan receive, 59 minutes]:
runtime.gopark(0x0?, 0x0?)
	runtime/proc.go:460 +0x22 fp=0x1 sp=0x2 pc=0x3
github.com/twmb/franz-go/pkg/kgo.(*Client).PollFetches(...)
	github.com/twmb/franz-go@v1.22.6/pkg/kgo/consumer.go:12
example.com/shop.(*Till).run(0x1, {0x2, 0x3})
	example.com/shop/till.go:30 +0x5 fp=0x1 sp=0x2 pc=0x3
created by example.com/shop.TestTill in goroutine 6
	example.com/shop/till_test.go:9 +0x4

goroutine 8 gp=0x1c8 m=nil [select]:
millrace/node.(*Broker).serve()
	millrace@v0.0.0/node/broker.go:1 +0x5
example.com/shop/sdk.Run()
	example.com/shop/sdk@v1.0.0/run.go:1 +0x5
`
	const want = `
Own:
goroutine [chan receive, 59 minutes]:
    github.com/twmb/franz-go/pkg/kgo.(*Client).PollFetches
        github.com/twmb/franz-go@v1.22.6/pkg/kgo/consumer.go:12
    example.com/shop.(*Till).run
        example.com/shop/till.go:30
    created by example.com/shop.TestTill
        example.com/shop/till_test.go:9`
	all := parseGoroutines(dump, Package{ImportPath: "example.com/shop/cmd", ModulePath: "example.com/shop"})
	if got := describeGoroutines("Own:", slices.DeleteFunc(all, goroutine.isForeign)); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}
