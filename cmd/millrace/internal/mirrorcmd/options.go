package mirrorcmd

import (
	"cmp"
	"fmt"
	"regexp"
	"time"

	"github.com/spf13/cobra"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// optionFlags are the flags for adminapi.MirrorOptions.
type optionFlags struct {
	adminapi.MirrorOptions
	mapping   []string
	retention string
}

func (f *optionFlags) add(c *cobra.Command) {
	c.Flags().StringVar(&f.Groups, "groups", "", "copy only the groups that match `PATTERN`")
	c.Flags().StringVar(&f.ExcludeGroups, "exclude-groups", "", "leave out the groups that match `PATTERN`")
	c.Flags().StringVar(&f.Principals, "principals", "", "copy only the ACLs, users and quotas of `PATTERN`, such as 'User:shop*'")
	c.Flags().StringVar(&f.ExcludePrincipals, "exclude-principals", "", "leave out the principals that match `PATTERN`")
	c.Flags().StringArrayVar(&f.mapping, "map-principal", nil, "rename a principal, as `OLD=NEW`, such as User:12=User:shop (repeatable)")
	c.Flags().BoolVar(&f.SkipSettings, "skip-settings", false,
		"do not copy users, quotas, namespaces and group configs")
	c.Flags().StringVar(&f.retention, "retention", "", "keep records for `TIME`, such as 30d or forever, or as the source does: source")
}

// apply leaves the mirror without options unless one was given.
func (f *optionFlags) apply(c *cobra.Command, q *adminapi.MirrorDefineRequest) error {
	o := *cmp.Or(q.Options, &adminapi.MirrorOptions{})
	mapping, invalid := parseMapping(f.mapping)
	retention, err := parseRetention(f.retention)
	for name, set := range map[string]func(){
		"groups":             func() { o.Groups = f.Groups },
		"exclude-groups":     func() { o.ExcludeGroups = f.ExcludeGroups },
		"principals":         func() { o.Principals = f.Principals },
		"exclude-principals": func() { o.ExcludePrincipals = f.ExcludePrincipals },
		"map-principal":      func() { o.MapPrincipals = mapping },
		"skip-settings":      func() { o.SkipSettings = f.SkipSettings },
		"retention":          func() { o.RetentionMs = retention },
	} {
		if c.Flags().Changed(name) {
			set()
			q.Options = &o
		}
	}
	return cmp.Or(invalid, err, o.Check())
}

// mappingForm splits before the second principal's type, because a certificate's name has equals signs too.
var mappingForm = regexp.MustCompile(`^(\w+:.+?)=(\w+:.+)$`)

func parseMapping(pairs []string) (map[string]string, error) {
	all := map[string]string{}
	for _, pair := range pairs {
		if m := mappingForm.FindStringSubmatch(pair); m != nil {
			all[m[1]] = m[2]
		} else if pair != "" {
			return nil, fmt.Errorf("--map-principal %s: want User:OLD=User:NEW", pair)
		}
	}
	return all, nil
}

func parseRetention(text string) (int64, error) {
	switch text {
	case "", "source":
		return 0, nil
	case "forever":
		return -1, nil
	}
	d, err := human.ParseDuration(text)
	if err != nil || d < time.Second {
		return 0, fmt.Errorf("--retention %s: want a time of at least 1s, forever, or source", text)
	}
	return d.Milliseconds(), nil
}
