package main

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

func (g *generator) document(root any, imports []any) document {
	d := document{Text: g.render(root), Imports: []string{}}
	if g.percent(10) {
		d.Text = "// a header\r\n" + d.Text + "\r\n"
	}
	for _, imported := range imports {
		d.Imports = append(d.Imports, g.render(imported))
	}
	return d
}

// render writes JSON with keys in random order, and with some white space and comments.
func (g *generator) render(v any) string {
	var parts []string
	switch v := v.(type) {
	case literal:
		return string(v)
	case []any:
		for _, item := range v {
			parts = append(parts, g.gap()+g.render(item))
		}
		return "[" + strings.Join(parts, ",") + "]"
	case object:
		keys := slices.Sorted(maps.Keys(v))
		g.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
		for _, key := range keys {
			parts = append(parts, g.gap()+g.render(key)+":"+g.gap()+g.render(v[key]))
		}
		return "{" + strings.Join(parts, ",") + "}"
	}
	text, _ := json.Marshal(v) // a string
	return string(text)
}

func (g *generator) gap() string {
	if g.percent(97) {
		return ""
	}
	return pick(g, " ", "\t", "\r\n", `/* "c" */`, "// c\n")
}

// corrupt makes the mistakes of a person who edits JSON.
func (g *generator) corrupt(text string) string {
	return pick(g, text+"}", text+text, strings.Replace(text, "}", ",}", 1), strings.Replace(text, "]", ",]", 1),
		strings.Replace(text, ",", "", 1), strings.ReplaceAll(text, `"`, "'"), "/* "+text, "# c\n"+text, "",
		strings.TrimRight(text, "}]\r\n"), strings.Replace(text, `"type"`, "type", 1))
}
