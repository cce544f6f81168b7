package startcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"millrace/internal/system/osfile"
	"millrace/internal/system/textfile"
	"millrace/node"
	"millrace/node/catalog"
)

// pinFromFile returns the cluster of --pin-file, or "" if that pins nothing. It pins only a data directory without a
// cluster, so that an operator can put a restored one in place.
func (o options) pinFromFile() (string, error) {
	if o.pinFile == "" || readMeta(o.data).Cluster != "" {
		return "", nil
	}
	text, err := textfile.ReadFile(o.pinFile)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	id := strings.TrimSpace(string(text))
	if err == nil {
		_, err = catalog.ParseID(id)
	}
	if err != nil {
		return "", fmt.Errorf("--pin-file %s: %w", o.pinFile, err)
	}
	return id, nil
}

// recordPin writes the cluster of a started broker to --pin-file. It only logs a failure, because the broker serves
// already.
func recordPin(n *startedNode, log *slog.Logger) {
	path, id := n.options.pinFile, node.Newest(n.broker.Node()).ClusterID+"\n"
	if path == "" {
		return
	}
	if text, _ := os.ReadFile(path); string(text) == id { // an unreadable file is replaced
		return
	}
	err := os.MkdirAll(filepath.Dir(path), 0o750)
	if err == nil {
		err = osfile.ReplaceDurably(path, []byte(id))
	}
	if err != nil {
		log.Warn("cannot write --pin-file: on an empty data directory this broker could create a second cluster", "error", err)
	}
}
