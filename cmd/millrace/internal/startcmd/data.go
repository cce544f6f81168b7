package startcmd

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/level"
	"millrace/node/config"
)

// chooseData is --data, or the log.dirs of the properties. unresolved has those before config.providers were applied.
//
// Release 0.1.0 missed a log.dirs in a file with a byte-order mark, and took a provider's reference for a path. So a
// broker does not start empty while either place has data that still needs a migration.
func (o options) chooseData(properties, unresolved map[string]string) (string, error) {
	dir, err := o.dataDirectory(properties)
	if err != nil || o.config == "" || cli.HoldsData(dir) {
		return dir, err
	}
	literal, _ := o.dataDirectory(unresolved) // it is empty if the setting is invalid
	for _, earlier := range []string{o.data, literal} {
		if earlier != "" && holdsOldData(earlier) {
			return "", fmt.Errorf("%s sets log.dirs=%s, which is empty, but the broker's data is in %s, if an older release "+
				"has missed that setting. Use --data %s to keep the data, or --data %s to start empty",
				o.config, dir, cli.AbsPath(earlier), earlier, dir)
		}
	}
	return dir, nil
}

// holdsOldData reports whether a directory, or that of the first broker of --nodes in it, may have been left by a
// release that missed the setting. Those that write level 12 or later read it.
func holdsOldData(dir string) bool {
	return slices.ContainsFunc([]metaFile{readMeta(dir), readMeta(filepath.Join(dir, "1"))}, func(m metaFile) bool {
		return m.Cluster != "" && m.Level < level.Twelve
	})
}

// misspelledData points out where the data is if log.dirs was misspelled and so ignored. Only fixing the spelling would start
// an empty broker.
func (o options) misspelledData(properties map[string]string) string {
	for name := range properties {
		if meant := config.Spelled(name); (meant == "log.dirs" || meant == "log.dir") && !cli.HoldsData(properties[name]) && cli.HoldsData(o.data) {
			return fmt.Sprintf(" The setting was ignored, and the data is in %s, not in %s", cli.AbsPath(o.data), properties[name])
		}
	}
	return ""
}

// dataDirectory returns the directory from the flags or the properties.
func (o options) dataDirectory(properties map[string]string) (string, error) {
	dirs := properties["log.dirs"]
	if dirs == "" {
		dirs = properties["log.dir"]
	}
	switch {
	case o.dataGiven || dirs == "":
		return o.data, nil
	case strings.Contains(dirs, ","):
		return "", fmt.Errorf("log.dirs=%s: a node has one data directory", dirs)
	}
	return strings.TrimSpace(dirs), nil
}
