package registryclient

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/format/schema"
	"millrace/internal/format/schema/formats"
	"millrace/internal/system/textfile"
)

// ReadFile reads a schema from a file, or from standard input for "-". An empty type is inferred.
func ReadFile(s *cli.Session, name string, t schema.Type) (Schema, error) {
	text, err := readText(s, name)
	if err != nil {
		return Schema{}, &cli.Failure{Exit: cli.ExitUsage, Message: err.Error()}
	}
	if t == "" {
		t = inferType(name, text)
	}
	return Schema{Type: t, Text: text}, nil
}

func readText(s *cli.Session, name string) (string, error) {
	text, err := textfile.ReadInput(name, s.In)
	switch name = textfile.InputName(name); {
	case err != nil:
		return "", err
	case len(text) > schema.MaxBytes:
		return "", fmt.Errorf("%s is too large: a schema has at most %d bytes", name, schema.MaxBytes)
	case strings.TrimSpace(string(text)) == "":
		return "", fmt.Errorf("%s is empty", name)
	}
	return string(text), nil
}

// HasSchemaExtension reports whether a name ends like that of a schema file.
func HasSchemaExtension(name string) bool {
	return slices.Contains([]string{".avsc", ".avro", ".proto", ".json"}, strings.ToLower(filepath.Ext(name)))
}

// inferType goes by the content for .json, which people use for Avro too. What is valid in both, such as {"type":"string"}, is
// JSON Schema only in such a file.
func inferType(name, text string) schema.Type {
	extension := strings.ToLower(filepath.Ext(name))
	text = withoutComments(text)
	switch {
	case extension == ".avsc":
		return schema.Avro
	case extension == ".proto":
		return schema.Protobuf
	case text == "true" || text == "false":
		return schema.JSON
	case strings.HasPrefix(text, `"`) || strings.HasPrefix(text, "["):
		return schema.Avro
	case !strings.HasPrefix(text, "{"):
		return schema.Protobuf
	}
	var top map[string]json.RawMessage
	if json.Unmarshal([]byte(text), &top) != nil { // the guess selects the parser that reports the error
		if strings.Contains(text, `"$schema"`) || strings.Contains(text, `"properties"`) {
			return schema.JSON
		}
		return schema.Avro
	}
	has := func(key string) bool { return top[key] != nil }
	switch {
	case has("$schema"):
		return schema.JSON
	case slices.ContainsFunc([]string{"fields", "symbols", "logicalType", "protocol", "namespace"}, has),
		slices.Contains([]string{`"record"`, `"enum"`, `"fixed"`, `"map"`, `"int"`, `"long"`, `"float"`, `"double"`, `"bytes"`}, string(top["type"])):
		return schema.Avro
	}
	_, notAvro := formats.Parse(schema.Avro, schema.Source{Text: text})
	if notAvro == nil && extension != ".json" {
		return schema.Avro
	}
	if _, notJSON := formats.Parse(schema.JSON, schema.Source{Text: text}); notAvro == nil && notJSON != nil {
		return schema.Avro
	}
	return schema.JSON
}

// withoutComments removes the comments outside of strings in double quotes, and the space around the text.
func withoutComments(text string) string {
	var out strings.Builder
	for quoted := false; text != ""; {
		n := 1
		switch {
		case quoted && text[0] == '\\':
			n = min(2, len(text))
		case text[0] == '"':
			quoted = !quoted
		case !quoted && strings.HasPrefix(text, "//"):
			_, text, _ = strings.Cut(text, "\n")
			continue
		case !quoted && strings.HasPrefix(text, "/*"):
			_, text, _ = strings.Cut(text[2:], "*/")
			continue
		}
		out.WriteString(text[:n])
		text = text[n:]
	}
	return strings.TrimSpace(out.String())
}
