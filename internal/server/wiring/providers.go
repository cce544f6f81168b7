package wiring

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"millrace/node"
	"millrace/node/config"
)

// maxProviderFile limits a file that a config provider reads.
const maxProviderFile = 64 << 20

// ResolveProviders returns a copy of the properties in which the references to config.providers are replaced, and the secrets
// among the values. An unresolvable reference in a setting without effect is an error only while the data directory is new.
func ResolveProviders(properties map[string]string, dataDir string) (map[string]string, config.Secrets, error) {
	r, err := config.ResolveProviders(properties, config.Sources{ReadFile: readProviderFile, LookupEnv: os.LookupEnv})
	if r.Unused != nil {
		dir := strings.TrimSpace(cmp.Or(dataDir, r.Properties["log.dirs"], r.Properties["log.dir"]))
		if _, missing := os.Stat(filepath.Join(dir, "meta")); dir == "" || missing != nil {
			err = r.Unused
		}
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w", node.ErrConfig, err)
	}
	return r.Properties, r.Secrets, nil
}

func readProviderFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxProviderFile+1))
	if len(text) > maxProviderFile {
		return nil, fmt.Errorf("%s is larger than %d MiB", name, maxProviderFile>>20)
	}
	return text, err
}
