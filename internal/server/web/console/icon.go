package console

import (
	"fmt"
	"html/template"
)

// icons are SVG paths on a grid of 16 by 16, drawn as strokes.
var icons = [...]struct{ name, path string }{
	{"overview", "M1.5 8.5h3l2-5.5 3 10 2-4.5h3"},
	{"topics", "M8 2l6 3-6 3-6-3zM2 8l6 3 6-3M2 11l6 3 6-3"},
	{"groups", "M6 7.5a2.25 2.25 0 100-4.5 2.25 2.25 0 000 4.5zM1.75 13.5a4.25 3.75 0 018.5 0M10.5 3.2a2.25 2.25 0 010 4.1M12 10.2a4 3.75 0 012.25 3.3"},
	{"queues", "M2.5 4v8M5.5 4v8M8.5 8H14M11.5 5.5L14 8l-2.5 2.5"},
	{"tables", "M2.5 2.5h11v11h-11zM2.5 6.25h11M2.5 10h11M6.5 6.25v7.25"},
	{"namespaces", "M1.75 3.5h4.5l1.5 1.75h6.5v7.25H1.75z"},
	{"clients", "M3 3.5h10v7H3zM1.5 13h13"},
	{"brokers", "M2.5 2.5h11V7h-11zM2.5 9h11v4.5h-11zM5 4.75h.01M5 11.25h.01"},
	{"remote", "M4.5 12.5a3 3 0 01-.4-5.97 4 4 0 017.8 0 3 3 0 01-.4 5.97z"},
	{"schemas", "M5.5 2.5C4 2.5 4 3.5 4 5s-.5 3-2 3c1.5 0 2 1.5 2 3s0 2.5 1.5 2.5M10.5 2.5C12 2.5 12 3.5 12 5s.5 3 2 3c-1.5 0-2 1.5-2 3s0 2.5-1.5 2.5"},
	{"security", "M8 1.75l5.25 2V8c0 3-2.25 5.25-5.25 6.25C5 13.25 2.75 11 2.75 8V3.75zM6 8l1.5 1.5L10.25 6.5"},
	{"records", "M2.5 4h11M2.5 8h11M2.5 12h7"},
	{"search", "M7 11.5a4.5 4.5 0 100-9 4.5 4.5 0 000 9zM10.5 10.5L14 14"},
	{"good", "M8 14.25a6.25 6.25 0 100-12.5 6.25 6.25 0 000 12.5zM5.25 8.25l2 2 3.5-4"},
	{"warn", "M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5h.01"},
	{"bad", "M8 14.25a6.25 6.25 0 100-12.5 6.25 6.25 0 000 12.5zM8 4.75V8.5M8 11h.01"},
	{"info", "M8 14.25a6.25 6.25 0 100-12.5 6.25 6.25 0 000 12.5zM8 7.5v3.75M8 5h.01"},
	{"lock", "M3.5 7h9v6.5h-9zM5.5 7V5a2.5 2.5 0 015 0v2"},
	{"theme", "M13.5 9.5a5.75 5.75 0 11-7-7 4.75 4.75 0 007 7z"},
	{"logout", "M6.5 2.5h-4v11h4M6.5 8H14M11 5l3 3-3 3"},
	{"move", "M2 5h11M10.5 2.5L13 5l-2.5 2.5M14 11H3M5.5 8.5L3 11l2.5 2.5"},
}

// icon renders a decorative icon.
func icon(name string) (template.HTML, error) {
	for _, i := range icons {
		if i.name == name {
			return template.HTML(`<svg class="icon" viewBox="0 0 16 16" aria-hidden="true"><path d="` + i.path + `"/></svg>`), nil
		}
	}
	return "", fmt.Errorf("there is no icon %s", name)
}
