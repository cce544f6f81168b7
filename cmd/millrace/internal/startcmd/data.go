package startcmd

import (
	"fmt"
	"os"
	"strings"

	"millrace/cmd/millrace/internal/cli"
	"millrace/node/config"
)

// chooseData is --data, or the log.dirs of the properties.
func (o options) chooseData(properties map[string]string) (string, error) {
	dir, err := o.dataDirectory(properties)
	if err != nil || o.config == "" || cli.HoldsData(dir) {
		return dir, err
	}
	before, err := o.legacyDirectory()
	if err != nil || before == dir || !cli.HoldsData(before) {
		return dir, nil
	}
	why := "an earlier release missed that setting because of the file's byte-order mark or UTF-16 encoding"
	if config.HasReference(before) {
		why = "an earlier release did not resolve config.providers"
	}
	return "", fmt.Errorf("%s sets log.dirs=%s, which is empty, but the broker's data is in %s: %s. Use --data %s to keep the data, or --data %s to start empty", o.config, dir, cli.AbsPath(before), why, before, dir)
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

// legacyDirectory returns the data directory that version 0.1 chose. It read the properties file as raw bytes, and so missed
// settings in files with a byte-order mark.
func (o options) legacyDirectory() (string, error) {
	text, err := os.ReadFile(o.config)
	if err != nil {
		return "", err
	}
	properties, err := config.ParseProperties(text)
	if err != nil {
		properties = map[string]string{} // it read nothing from UTF-16
	}
	set, err := o.layer(properties)
	if err != nil {
		return "", err
	}
	return o.dataDirectory(set.Values)
}
