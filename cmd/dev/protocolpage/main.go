// Command protocolpage writes docs/protocol.md from the broker's routes, and the feature levels in docs/upgrading.md from
// internal/base/level. A test fails if one of them is stale.
package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"millrace/net/wire"
	"millrace/node"
)

func main() {
	root := flag.String("root", ".", "the directory of the module")
	flag.Parse()
	if err := write(*root); err != nil {
		fmt.Fprintln(os.Stderr, "protocolpage:", err)
		os.Exit(1)
	}
}

func write(root string) error {
	pages, err := generate(root)
	if err != nil {
		return err
	}
	for name, text := range pages {
		if err := os.WriteFile(filepath.Join(root, name), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// These lines enclose the generated part of a hand-written page.
const (
	partBegins = "<!-- Written by `go generate ./node`: do not edit. -->\n"
	partEnds   = "<!-- End of the generated part. -->\n"
)

// generate returns the up-to-date text of each page, by its path below root.
func generate(root string) (map[string]string, error) {
	const upgrading = "docs/upgrading.md"
	text, err := os.ReadFile(filepath.Join(root, upgrading))
	if err != nil {
		return nil, err
	}
	before, rest, _ := strings.Cut(string(text), partBegins)
	_, after, found := strings.Cut(rest, partEnds)
	if !found {
		return nil, fmt.Errorf("%s lacks the lines %q and %q", upgrading, partBegins, partEnds)
	}
	return map[string]string{
		"docs/protocol.md": page(node.Served(), wire.APIs()),
		upgrading:          before + partBegins + levelTable() + "\n" + partEnds + after,
	}, nil
}

const introduction = `# Kafka protocol support

<!-- Written by cmd/dev/protocolpage from the routes in node/internal/*/feature.go: do not edit. ` + "`go generate ./node`" + ` writes it again. -->

The Kafka APIs and versions that every broker supports. A client uses the newest version that both sides know.

| APIs and versions | notes |
|---|---|
`

// page is the whole page, about what is served of all that Kafka has.
func page(served, all []wire.API) string {
	var b strings.Builder
	b.WriteString(introduction)
	left := slices.Clone(served)
	for _, g := range groups {
		var names []string
		for name := range strings.FieldsSeq(g.apis) {
			if i := slices.IndexFunc(left, func(a wire.API) bool { return a.Name == name }); i >= 0 {
				names = append(names, versions(left[i]))
				left = slices.Delete(left, i, i+1)
			}
		}
		if len(names) > 0 {
			fmt.Fprintf(&b, "| %s | %s |\n", strings.Join(names, ", "), g.about)
		}
	}
	for _, a := range left {
		fmt.Fprintf(&b, "| %s | |\n", versions(a))
	}
	b.WriteString("\nWhere responses differ from Kafka's on purpose, the [list of differences](coming-from-kafka.md#differences-from-kafka) says so.\n")
	var missing []string
	for _, a := range all {
		if !slices.ContainsFunc(served, func(s wire.API) bool { return s.Key == a.Key }) {
			missing = append(missing, a.Name)
		}
	}
	fmt.Fprintf(&b, "\n## Not supported\n\nThese APIs are not advertised. A client that needs one reports that the broker does not support it:\n%s.\n", strings.Join(missing, ", "))
	return b.String()
}

// versions is an API with what is served of it, as in "Fetch 4–18".
func versions(a wire.API) string {
	if a.Min == a.Max {
		return fmt.Sprintf("%s %d", a.Name, a.Min)
	}
	return fmt.Sprintf("%s %d–%d", a.Name, a.Min, a.Max)
}
