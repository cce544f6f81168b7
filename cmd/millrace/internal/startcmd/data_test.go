package startcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

// saved encodes a text with CRLF, as UTF-8 with a byte-order mark or as UTF-16.
func saved(text, how string) []byte {
	text = strings.ReplaceAll(text, "\n", "\r\n")
	if how == "mark" {
		return append([]byte("\xef\xbb\xbf"), text...)
	}
	var b []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		b = append(b, byte(unit), byte(unit>>8))
	}
	return b
}

// TestSavedProperties checks that a log.dirs which an earlier release missed does not hide the existing data.
func TestSavedProperties(t *testing.T) {
	for _, how := range []string{"mark", "utf-16"} {
		t.Run(how, func(t *testing.T) {
			dir := t.TempDir()
			until, named := filepath.Join(dir, "until"), filepath.Join(dir, "named")
			file := filepath.Join(dir, "server.properties")
			write := func(name string, b []byte) {
				if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(name, b, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			write(file, saved("log.dirs="+filepath.ToSlash(named)+"\nlog.retention.ms=-1\n", how))
			o := options{data: until, listen: "127.0.0.1:9092", nodeID: -1, nodes: 1, config: file}
			setups, err := o.setups()
			if err != nil || setups[0].data != named || setups[0].config.Properties["log.retention.ms"] != "-1" {
				t.Fatalf("%+v, %v", setups, err)
			}
			write(filepath.Join(until, "meta"), []byte(`{"cluster.id": "c", "level": 6}`))
			if _, err = o.setups(); err == nil || !strings.Contains(err.Error(), until) || !strings.Contains(err.Error(), named) {
				t.Errorf("data in the place used until now: %v", err)
			}
			write(filepath.Join(until, "meta"), []byte(`{"cluster.id": "c", "level": 12}`))
			plain := o
			plain.config = filepath.Join(dir, "plain.properties")
			write(plain.config, []byte("log.dirs="+filepath.ToSlash(named)))
			if setups, err := plain.setups(); err != nil || setups[0].data != named {
				t.Errorf("beside data that no old release has left: got %v, want a start", err)
			}
			write(plain.config, []byte("LOG.DIRS="+filepath.ToSlash(named)))
			if _, err = plain.setups(); err == nil || !strings.Contains(err.Error(), until) || !strings.Contains(err.Error(), named) {
				t.Errorf("a name in capitals: %v", err)
			}
			write(filepath.Join(until, "meta"), []byte(`{"cluster.id": "c"}`))
			write(filepath.Join(named, "meta"), nil)
			if setups, err := o.setups(); err != nil || setups[0].data != named {
				t.Errorf("data in both: %v", err)
			}
		})
	}
}

// Release 0.1.0 took a provider's reference in log.dirs for the name of a directory.
func TestUnresolvedDataDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	const reference = "${data}"
	if err := os.Mkdir(reference, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(reference, "meta"), []byte(`{"cluster.id": "c", "level": 6}`), 0o600); err != nil {
		t.Fatal(err)
	}
	o := options{data: defaultData, config: "server.properties"}
	dir, err := o.chooseData(map[string]string{"log.dirs": "resolved"}, map[string]string{"log.dirs": reference})
	if err == nil || !strings.Contains(err.Error(), "--data "+reference) {
		t.Errorf("got %q and %v, want a refusal that names %s", dir, err, reference)
	}
}
