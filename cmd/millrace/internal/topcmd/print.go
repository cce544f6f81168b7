package topcmd

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

const (
	// maxCell limits the characters of a name in the table, and shownTopics the topics of a row.
	maxCell     = 40
	shownTopics = 2
	// minRows is how many clients a screen shows however much advice there is.
	minRows = 5
)

// The functions of this file return lines in which all untrusted text is escaped.

func printSample(s *cli.Session, top *admin.Top) error {
	lines := slices.Concat(heading(top, len(top.Clients)), table(top.Clients, math.MaxInt), advice(top.Clients))
	_, err := fmt.Fprintln(s.Out, strings.Join(lines, "\n"))
	return err
}

// screen returns the sample for the terminal out.
func screen(top *admin.Top, out io.Writer) string {
	columns, rows := cli.TerminalSize(out)
	return strings.Join(fit(top, columns, rows-1), "\n") + "\n"
}

// fit returns as much of the sample as fits a screen. It leaves out clients before it leaves out advice.
func fit(top *admin.Top, columns, rows int) []string {
	height := func(lines ...string) (n int) {
		for _, line := range lines {
			n += max(utf8.RuneCountInString(line)-1, 0)/columns + 1
		}
		return n
	}
	advised := advice(top.Clients)
	var lines []string
	for n := min(len(top.Clients), max(rows, minRows)); ; n-- {
		lines = slices.Concat(heading(top, n), table(top.Clients[:n], columns), advised)
		if height(lines...) <= rows {
			return lines
		}
		if n <= minRows {
			break
		}
	}
	const more = "... --once prints the rest"
	kept, used := 0, height(more)
	for kept < len(lines) && used+height(lines[kept]) <= rows {
		used += height(lines[kept])
		kept++
	}
	return append(lines[:kept], more)
}

func heading(top *admin.Top, shown int) []string {
	clients := human.Count(top.Matched, "client")
	if shown < top.Matched {
		clients = fmt.Sprintf("%d of %s", shown, clients)
	}
	line := fmt.Sprintf("%s on %s in the last %.0f s", clients, human.Brokers(top.Brokers), top.Seconds)
	advised := 0
	for i := range top.Clients {
		advised += min(len(top.Clients[i].Advice), 1)
	}
	if advised > 0 {
		line += fmt.Sprintf(", %d with advice", advised)
	}
	lines := []string{line}
	for _, note := range top.Notes {
		lines = append(lines, "note: "+human.OneLine(note))
	}
	return lines
}

var (
	headers = strings.Fields("CLIENT USER ADDRESS LIBRARY IN/S OUT/S REQ/S PRODUCE FETCH ERRORS THROTTLE BATCH CONNS TOPICS")
	// dispensable are the columns that a narrow terminal lacks, in the order in which they are omitted.
	dispensable = strings.Fields("PRODUCE FETCH LIBRARY CONNS THROTTLE ADDRESS USER BATCH")
)

// table returns an empty line and the rows, with the columns that fit a width.
func table(clients []admin.TopClient, width int) []string {
	if len(clients) == 0 {
		return nil
	}
	rows := [][]string{slices.Clone(headers)}
	for i := range clients {
		rows = append(rows, cells(&clients[i]))
	}
	lines := align(rows)
	for _, header := range dispensable {
		if !slices.ContainsFunc(lines, func(line string) bool { return utf8.RuneCountInString(line) > width }) {
			break
		}
		column := slices.Index(rows[0], header)
		for i := range rows {
			rows[i] = slices.Delete(rows[i], column, column+1)
		}
		lines = align(rows)
	}
	return append([]string{""}, lines...)
}

func align(rows [][]string) []string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		fmt.Fprintln(w, strings.Join(row, "\t"))
	}
	_ = w.Flush() // a Builder does not fail
	return strings.Split(strings.TrimSuffix(text.String(), "\n"), "\n")
}

func cells(c *admin.TopClient) []string {
	throttle, connections := "-", fmt.Sprint(c.Connections)
	if c.Throttled > 0 {
		throttle = fmt.Sprintf("%.0f ms", c.ThrottleMs)
	} else if c.WaitSeconds > 0 {
		throttle = fmt.Sprintf("%d s left", c.WaitSeconds)
	}
	if c.Connects >= 0.5 {
		connections += " +" + rate(c.Connects) + "/s"
	}
	var topics []string
	for _, t := range c.Topics[:min(len(c.Topics), shownTopics)] {
		topics = append(topics, shorten(t.Topic))
	}
	if len(c.Topics) > shownTopics {
		topics = append(topics, "...")
	}
	return []string{
		shorten(c.Name()), shorten(c.User), shorten(c.Address), shorten(c.Software()), size(c.BytesIn), size(c.BytesOut),
		rate(c.Requests), rate(c.Produces), rate(c.Fetches), rate(c.Errors), throttle, size(c.BatchBytes), connections,
		human.OrDash(strings.Join(topics, ",")),
	}
}

// shorten escapes a name, and leaves out the middle of a long one, since similar names tend to differ at their ends.
func shorten(name string) string {
	runes := []rune(human.OneLine(name))
	if len(runes) <= maxCell {
		return string(runes)
	}
	const kept = (maxCell - len("..")) / 2
	return string(runes[:kept]) + ".." + string(runes[len(runes)-kept:])
}

func size(bytes float64) string {
	if bytes == 0 {
		return "-"
	}
	return human.Bytes(int64(bytes + 0.5))
}

func rate(perSecond float64) string {
	switch {
	case perSecond == 0:
		return "-"
	case perSecond < 10:
		return fmt.Sprintf("%.1f", perSecond)
	}
	return fmt.Sprintf("%.0f", perSecond)
}

// advice returns a paragraph for each piece of advice, and the quota command for the first client in any case.
func advice(clients []admin.TopClient) (lines []string) {
	for i := range clients {
		c := &clients[i]
		for _, a := range c.Advice {
			who := describe(c, a.Connection)
			lines = append(lines, "", fmt.Sprintf("%s: %s %s", a.Kind, who, a.Problem), "  change: "+a.Action)
			lines = append(lines, quota(a.Quota)...)
		}
	}
	if len(clients) > 0 && len(clients[0].Advice) == 0 {
		lines = append(lines, "", "first in the list: "+describe(&clients[0], ""))
		lines = append(lines, quota(clients[0].Quota)...)
	}
	for i := range lines {
		lines[i] = human.OneLine(lines[i])
	}
	return lines
}

// describe names a client. The connection, if it has a port, tells the processes of one address apart.
func describe(c *admin.TopClient, connection string) string {
	if connection == "" || strings.HasSuffix(connection, ":0") {
		connection = c.Address
	}
	return fmt.Sprintf("%s (user %s, from %s)", human.Printable(c.Name()), human.Printable(c.User), connection)
}

func quota(q admin.QuotaAdvice) []string {
	if q.Command == "" {
		return []string{"  limit:  " + q.Scope}
	}
	return []string{"  limit:  " + q.Command, "          (" + q.Scope + ")"}
}
