package main

import (
	"os"
	"path/filepath"
)

func applyCorrectedFile(o *operator) {
	path := filepath.Join(o.t.TempDir(), "a.yaml")
	noError(o.t, os.WriteFile(path, []byte("owner: a\ntopics: {t: {replicationFactor: 3}}"), 0o600))
	o.await(startBroker(o.t, "--apply="+path))
	noError(o.t, os.WriteFile(path, []byte("owner: a\ntopics: {t: }"), 0o600))
	o.run("apply", "FILE", path)
}

// deleteUndeclaredUser starts a broker with an earlier file in a cluster that has no record of that broker's files.
func deleteUndeclaredUser(o *operator) {
	dir := o.t.TempDir()
	write := func(name, text string) string {
		noError(o.t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		return filepath.Join(dir, name)
	}
	write("password", "a password")
	data := "--data=" + filepath.Join(dir, "data")
	const earlier = "owner: a\ntopics: {t: }\n"
	b := startBroker(o.t, data)
	b.must(o.t, "apply "+write("a.yaml", earlier))
	b.must(o.t, "apply "+write("a.yaml", earlier+"users: {contractor: {password: {file: password}}}"))
	b.destroy()
	o.await(startBroker(o.t, data, "--apply="+write("a.yaml", earlier)))
	o.broker.must(o.t, o.advised("user delete contractor")+" --yes")
}
