package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// known is a difference with its reason.
type known struct {
	what, why string
	// fields may differ, with all that is below them.
	fields []string
	// steps are the requests whose responses differ. Without any, the fields may differ in every response.
	steps []string
}

func explain(list []known, step string, d difference) *known {
	covers := func(field string) bool { return d.field == field || strings.HasPrefix(d.field, field+".") }
	for i, k := range list {
		if (k.steps == nil || slices.Contains(k.steps, step)) && slices.ContainsFunc(k.fields, covers) {
			return &list[i]
		}
	}
	return nil
}

const tableHead = "| difference | reason |\n|---|---|\n"

func table() string {
	var text strings.Builder
	text.WriteString(tableHead)
	for _, k := range knownDifferences() {
		text.WriteString("| " + k.what + " | " + k.why + " |\n")
	}
	return text.String() + "\n"
}

func writeTable(file string) error {
	page, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	before, rest, _ := strings.Cut(string(page), strings.TrimSuffix(tableHead, "\n"))
	_, after, ok := strings.Cut(rest, "\n\n")
	if !ok {
		return fmt.Errorf("%s has no table of differences that is followed by an empty line", file)
	}
	return os.WriteFile(file, []byte(before+table()+after), 0o644)
}
