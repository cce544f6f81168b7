package main

import (
	"os"
	"strings"
	"testing"

	"millrace/net/wire"
	"millrace/node"
)

func TestThePageIsUpToDate(t *testing.T) {
	got, err := os.ReadFile("../../../docs/protocol.md")
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != page(node.Served(), wire.APIs()) {
		t.Error("docs/protocol.md is older than the routes: run go generate ./node")
	}
	have, err := os.ReadFile("../../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	if want, err := readme("../../.."); err != nil || string(have) != want {
		t.Errorf("the README's status is older than the routes or docs/compatibility.md: run go generate ./node (%v)", err)
	}
}

// TestStatus: a feature works when all of its APIs are served.
func TestStatus(t *testing.T) {
	text := status([]wire.API{{Name: "Produce"}, {Name: "InitProducerId"}, {Name: "AddPartitionsToTxn"}},
		"## Client libraries\n\n| java 4.4 | 4.4.0 | 67 | 66 | 1 | 0 |\n\n## Scenarios with several clients\n\n| edge cases | Java | 3 | 3 | 0 | 0 |\n")
	for _, want := range []string{"| producers, including idempotent ones | works | |\n", "| transactions | not yet | ", ": java 4.4 66/67.\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in\n%s", want, text)
		}
	}
	if strings.Contains(text, "edge cases") {
		t.Errorf("a scenario is listed as a client:\n%s", text)
	}
}

// TestTourMatchesTranscript checks that the README's block for pasting has exactly the commands
// of the transcript below it, which cmd/millrace's TestReadmeTour runs.
func TestTourMatchesTranscript(t *testing.T) {
	text, err := os.ReadFile("../../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	pasted, transcript, _ := strings.Cut(section(string(text), "A minute's tour"), "\n```\n")
	_, pasted, _ = strings.Cut(pasted, "```sh\n")
	var commands []string
	for _, line := range strings.Split(transcript, "\n") {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			commands = append(commands, command)
		}
	}
	if want := strings.Join(commands, "\n"); want == "" || strings.ReplaceAll(pasted, "\n\n", "\n") != want {
		t.Errorf("the block for pasting is\n%s\nwant the transcript's commands\n%s", pasted, want)
	}
}

// TestEveryAPIHasItsPlace: what is served is told with its versions, once, also when no group has it; what is not, below.
func TestEveryAPIHasItsPlace(t *testing.T) {
	fetch, other, gone := wire.API{Key: 1, Name: "Fetch", Min: 4, Max: 18}, wire.API{Key: 900, Name: "Other", Max: 0}, wire.API{Key: 0, Name: "Produce"}
	served, missing, _ := strings.Cut(page([]wire.API{fetch, other}, []wire.API{gone, fetch, other}), "## Not supported")
	if strings.Count(served, "| Fetch 4–18 |") != 1 || strings.Count(served, "| Other 0 |") != 1 || strings.Contains(served, "| Produce") {
		t.Errorf("served: %s", served)
	}
	if !strings.HasSuffix(missing, "\nProduce.\n") {
		t.Errorf("not served: %s", missing)
	}
}
