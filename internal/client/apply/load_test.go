package apply

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"unicode/utf16"
)

func load(text string) (*Spec, error) { return Load([]string{"-"}, strings.NewReader(text)) }

func summary(t *testing.T, text string) string {
	t.Helper()
	spec, err := load(text)
	if err != nil {
		t.Fatalf("got %v, want %q to load", err, text)
	}
	var lines []string
	for _, it := range spec.items() {
		lines = append(lines, fmt.Sprintf("%v=%s/%d", it.ID, it.value, it.partitions))
	}
	return strings.Join(lines, "; ")
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	const plain = "owner: shop\ntopics:\n  no:\n    partitions: 3\n    configs:\n      retention.ms: 9223372036854775807\n  010: {}\n  1e3:\n"
	const want = "topic no=/3; topic no retention.ms=9223372036854775807/0; topic 010=/0; topic 1e3=/0"
	wide := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(strings.ReplaceAll(plain, "\n", "\r\n"))) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	for name, text := range map[string]string{
		"plain": plain, "BOM": "\ufeff" + plain, "CRLF": strings.ReplaceAll(plain, "\n", "\r\n"), "UTF-16": string(wide),
		"tab after a colon": strings.ReplaceAll(plain, ": ", ":\t"),
		"documents":         "---\n" + strings.Replace(plain, "  010", "---\n---\ntopics:\n  010", 1) + "...\n",
		"JSON":              `{"owner":"shop","topics":{"no":{"partitions":3,"configs":{"retention.ms":"9223372036854775807"}},"010":{},"1e3":null}}`,
		"anchors": "owner: shop\nanchors: [&c {retention.ms: 9223372036854775807}, &t {partitions: 1, configs: *c}]\n" +
			"topics: {no: {partitions: 3, <<: *t}, 010: , 1e3: }\n",
	} {
		if got := summary(t, text); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestInvalidFiles(t *testing.T) {
	const topic = "owner: a\ntopics:\n  t:\n    "
	bomb := "owner: a\nanchors:\n- &m0 {partitions: 1}\n"
	for i := 1; i < 12; i++ {
		bomb += fmt.Sprintf("- &m%d {<<: [%s]}\n", i, strings.Repeat(fmt.Sprintf("*m%d,", i-1), 9))
	}
	for text, want := range map[string]string{
		"":                           "stdin:1: the file is empty",
		"topics: {t: }":              "stdin:1: the file is empty or states no owner",
		"owner: a\n---\nowner: b":    `stdin:3: owner is "b"`,
		"owner: a\ntopic: {}":        `stdin:2: unknown key "topic" in the file; did you mean topics?`,
		"owner: a\ntopics: [t]":      "stdin:2: topics must be a mapping",
		"owner: a\ntopics:\n\tt: {}": "stdin:3: the line is indented with a tab",
		"owner: caf\xe9":             "line 1 is not UTF-8",

		topic + "partitions: 1\n  t:":                                 `stdin:5: duplicate key "t"; it is also on line 3`,
		topic + "\n---\ntopics: {t: }":                                "stdin:6: topic t is also declared at stdin:3",
		topic + "partitions: 010":                                     "stdin:4: partitions is",
		topic + "partitions: 1e3":                                     "stdin:4: partitions is",
		topic + "partitions: 4294967297":                              "stdin:4: partitions is",
		topic + "partitions: !env N":                                  "stdin:4: YAML tags",
		topic + "configs: {retention.ms: }":                           "stdin:4: retention.ms has no value",
		topic + "configs: {retention.ms: 010}":                        "stdin:4: retention.ms is 010",
		topic + "configs: {retention.ms: 1e3}":                        "stdin:4: Invalid value 1e3",
		topic + "configs: {retention.ms: 9223372036854775808}":        "stdin:4: Invalid value 9223372036854775808",
		topic + "configs: {preallocate: no}":                          "stdin:4: Invalid value no",
		"owner: a\ntopics: {t: &t {<<: *t}}":                          "nested more than",
		bomb + "topics: {t: *m11}":                                    "too large",
		"owner: a\ntopics: {a.b: , a_b: }":                            "topic a_b collides with topic a.b",
		"owner: a\nanchors: [" + strings.Repeat("a,", maxMarks) + "]": "the file is too large",
		"owner: a\nbrokers: {default: {retention.ms: {env: PATH}}}":   "did you mean log.retention.ms?",
		"owner: a\ntopics: {_schemas: }":                              "is internal",
		"owner: a\nbrokers: {default: {log.retension.ms: 1}}":         "stdin:2: unknown broker config",
		"owner: a\nacls: [{principal: b, allow: read, resource: t}]":  "must begin with User:",

		"owner: a\nusers: {u: {password:hunter2}}":                  "stdin:2: unknown key",
		"owner: a\nusers: {u: {password=hunter2: x}}":               "stdin:2: unknown key",
		"owner: a\nusers: {u: {password: a,hunter2}}":               "without a value",
		"owner: a\nusers: {u:hunter2}":                              "needs a password",
		"owner: a\nusers: {u: {password: {env: hunter2}}}":          "is empty or not set",
		"owner: a\nusers: {u: {password: {file: hunter2}}}":         "open its file",
		"owner: a\nusers: {u: {password: !hunter2!x y}}":            "invalid YAML",
		"owner: a\nusers: {u: {password: \"hunter2\\q\"}}":          "invalid YAML",
		"owner: a\nusers: {u: {password: @hunter2}}":                "invalid YAML",
		"owner: a\nbrokers: {1: {ssl.key.password:hunter2}}":        "a space after the colon",
		"owner: a\nbrokers: {1: {token:hunter2, token:hunter2}}":    "duplicate key",
		topic + "partitions: 1\n     password:hunter2":              "stdin:4: partitions is",
		"owner: a\nusers: {u: {password: hunter2}}":                 "stdin:2: the value of user u is a secret",
		"owner: a\nusers: {u: {password: {hunter2}}}":               "stdin:2: the value of user u is a secret",
		"owner: a\nusers: {u: {password: *hunter2 }}":               "stdin:2: an alias refers to no anchor",
		"owner: a\nusers: {u: {password: {env: APPLY_TEST_UNSET}}}": "APPLY_TEST_UNSET is empty or not set",
		"owner: a\nbrokers: {1: {ssl.key.password: hunter2}}":       "stdin:2: ssl.key.password is a secret",

		"owner: a\nschemas: {s: {versions: [{type: avro, schema: x, references: [{name: n, subject: s}]}]}}": "form a cycle",
	} {
		_, err := load(text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%.200q: got %v, want %q and no password", text, err, want)
		}
	}
}

func TestDirectory(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("a.yaml", "owner: a")
	write("..data/a.yaml", "owner: a")
	write("team/b.YML", "owner: b\nusers: {u: {password: {file: password}}}")
	write("team/password", "\ufeffsecret\r\n")
	spec, err := Load([]string{dir}, nil)
	if err != nil || len(spec.files) != 2 || spec.items()[0].value != "secret" {
		t.Fatalf("got %+v and %v, want two files, and the password without its line ending", spec, err)
	}
	write("copy.yaml", "owner: a")
	if _, err := Load([]string{dir}, nil); err == nil || !strings.Contains(err.Error(), "has the owner a too") {
		t.Errorf("got %v, want an error about the owner of two files", err)
	}
}

func TestLinksAndSkippedFiles(t *testing.T) {
	root := t.TempDir()
	files := fstest.MapFS{
		"other.yaml":                {Data: []byte("owner: other")},
		"dir/..data/teams/a.yaml":   {Data: []byte("owner: a\nusers: {u: {password: {file: password}}}")},
		"dir/..data/teams/password": {Data: []byte("secret")},
		"dir/v2/b.yaml":             {Data: []byte("owner: b")},
		"dir/c.json":                {},
		"dir/.d.yaml":               {},
	}
	if err := os.CopyFS(root, files); err != nil {
		t.Fatal(err)
	}
	t.Chdir(filepath.Join(root, "dir"))
	for link, to := range map[string]string{"teams": "..data/teams", "current": "v2", "loop": ".", "up": "..", "broken": "nowhere"} {
		if err := os.Symlink(to, link); err != nil {
			t.Skipf("no symbolic links: %v", err)
		}
	}
	spec, err := Load([]string{".", "teams"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	var skipped []string
	for _, s := range spec.Skipped {
		skipped = append(skipped, s.Path)
	}
	const want = "[v2/b.yaml teams/a.yaml] [.d.yaml broken c.json up]"
	if got := filepath.ToSlash(fmt.Sprint(spec.Files(), skipped)); got != want {
		t.Errorf("got the read and skipped files %s, want %s", got, want)
	}
}

func TestAliasesCannotDeclareTooManyItems(t *testing.T) {
	var configs, topics []string
	for i := range 500 {
		configs = append(configs, fmt.Sprintf("c%d: 1", i))
		topics = append(topics, fmt.Sprintf("t%d: *t", i))
	}
	_, err := load("owner: a\nanchors: [&t {configs: {" + strings.Join(configs, ",") + "}}]\ntopics: {" + strings.Join(topics, ",") + "}")
	if err == nil || !strings.Contains(err.Error(), "more than 100000 items") {
		t.Errorf("got %v, want a refusal for the number of items", err)
	}
}
