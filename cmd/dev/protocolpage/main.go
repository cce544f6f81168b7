// Command protocolpage writes docs/protocol.md from the broker's table of routes, and the README's status from that table and
// the last run of all clients. A test says when one of them is older.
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
	if err := os.WriteFile(filepath.Join(root, "docs/protocol.md"), []byte(page(node.Served(), wire.APIs())), 0o644); err != nil {
		return err
	}
	text, err := readme(root)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(root, "README.md"), []byte(text), 0o644)
}

// readme is the README as it should be.
func readme(root string) (string, error) {
	text, err := os.ReadFile(filepath.Join(root, "README.md"))
	if err != nil {
		return "", err
	}
	clients, err := os.ReadFile(filepath.Join(root, "docs/compatibility.md"))
	if err != nil {
		return "", err
	}
	return withStatus(string(text), status(node.Served(), string(clients)))
}

const introduction = `# Kafka protocol support

<!-- Written by cmd/dev/protocolpage from the routes in node/internal/*/feature.go: do not edit. ` + "`go generate ./node`" + ` writes it again. -->

The Kafka APIs and versions that every broker supports. A client uses the newest version that both sides know. Some APIs need a minimum
[feature level](concepts.md#feature-levels); a new cluster starts at the highest.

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
		for _, name := range strings.Fields(g.apis) {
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
