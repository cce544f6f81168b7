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
