package millrace

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"millrace/node/config"
)

// maxProviderFile limits a file that a config provider reads.
const maxProviderFile = 64 << 20

// resolveProviders replaces the references to config.providers in the properties. The caller's map is not changed.
func (o *Options) resolveProviders() (config.Secrets, error) {
	r, err := config.ResolveProviders(o.Properties, config.Sources{ReadFile: readProviderFile, LookupEnv: os.LookupEnv})
	if r.Unused != nil {
		dir := strings.TrimSpace(cmp.Or(o.Dir, r.Properties["log.dirs"], r.Properties["log.dir"]))
		if _, missing := os.Stat(filepath.Join(dir, "meta")); dir == "" || missing != nil {
			err = r.Unused
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	o.Properties = r.Properties
	return r.Secrets, nil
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
