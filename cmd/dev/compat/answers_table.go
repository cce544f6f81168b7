package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	"millrace/cmd/dev/compat/answers"
	"millrace/cmd/internal/gate"
	"millrace/net/wire"
)

const answersHead = `# Errors and clients

Made by ` + "`make answers`" + `. A proxy gives each error that Millrace answers to three clients, twice in a row. Each client writes records,
reads them with and without a group, and commits; or it commits a transaction, or administers.

- **goes on**: the application sees nothing.
- **reports**: the application gets an error, and the same client then works. After an error that is fatal to a transactional producer, a
  new one does.
- **ends**: the client fails in a way that it does not foresee, or works no more. The reason is below.
- **–**: the client never sends the request.

| request | error | Java 4.4.0 | librdkafka | franz-go |
|---|---|---|---|---|
`

// answersVerdict prints what ended clients without a reason, and writes the page; it is an error when there is any.
func answersVerdict(rows []answers.Row, results [][]answer, page string) error {
	var b, reasons bytes.Buffer
	b.WriteString(answersHead)
	good, bad := 0, 0
	for n, row := range rows {
		fmt.Fprintf(&b, "| %s | %s |", wire.Name(row.API), row.Code.String())
		for i, client := range answers.Clients {
			a := results[i][n]
			fmt.Fprintf(&b, " %s |", a.outcome)
			reason := answers.Reason(client, row.API, row.Code)
			if a.outcome == goesOn || a.outcome == reports || a.outcome == ends && reason != "" || a.outcome == notAsked && answers.Lacks(client, row.API) {
				good++
			} else {
				bad++
				fmt.Printf("FAIL: %s, %s, %s: %s\n", client, wire.Name(row.API), row.Code.String(), a.told)
			}
			if a.outcome == ends && reason != "" {
				fmt.Fprintf(&reasons, "| %s | %s | %s | %s |\n", wire.Name(row.API), row.Code.String(), client, cell(reason))
			}
		}
		b.WriteString("\n")
	}
	if reasons.Len() > 0 {
		fmt.Fprintf(&b, "\n## Why a client ends\n\n| request | error | client | reason |\n|---|---|---|---|\n%s", reasons.Bytes())
	}
	if err := os.WriteFile(page, b.Bytes(), 0o644); err != nil {
		return err
	}
	gate.Report(gate.Counts{Passed: good, Failed: bad})
	fmt.Printf("client answers: %d passed, %d failed\n", good, bad)
	if bad > 0 {
		return errors.New("a client does not survive an answer")
	}
	return nil
}
