package startcmd

import (
	"cmp"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/settings"
	"millrace/internal/client/admin"
	"millrace/node/config"
)

// hidden replaces a value that may be secret.
const hidden = "[hidden]"

// warnUnused logs the settings without effect, one line for each reason, and the notices.
func warnUnused(set *settings.Set, log *slog.Logger) {
	byReason := map[string][]string{}
	for _, u := range set.Unused {
		if !u.Expected && !slices.Contains(byReason[u.Reason], u.Setting) {
			byReason[u.Reason] = append(byReason[u.Reason], u.Setting)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		log.Warn("settings are not used", "names", strings.Join(byReason[reason], ", "), "reason", reason)
	}
	for _, notice := range set.Notices {
		log.Warn(notice)
	}
}

// overriddenByFlags returns the configs that a flag takes precedence over, with the flag's name.
func (o options) overriddenByFlags(set *settings.Set) map[string]string {
	overridden := map[string]string{}
	for _, c := range []struct {
		given       bool
		flag, value string
		configs     []string
	}{
		{o.dataGiven, "data", o.data, []string{"log.dirs", "log.dir"}},
		{o.listenGiven, "listen", "PLAINTEXT://" + o.listen, []string{"listeners"}},
		{o.advertise != "", "advertise", "PLAINTEXT://" + o.advertise, []string{"advertised.listeners"}},
		{o.nodeID >= 0, "node-id", o.nodeIDText(), []string{"node.id", "broker.id"}},
		{len(o.peers) > 0, "peers", strings.Join(o.peers, ","), []string{"controller.quorum.voters"}},
		{o.rack != "", "rack", o.rack, []string{"broker.rack"}},
		{o.machine != "", "machine", o.machine, []string{"broker.machine"}},
		{o.secretFile != "", "secret-file", o.secretFile, []string{"millrace.secret.file"}},
	} {
		for _, name := range c.configs {
			if c.given && set.Get(name) != "" && set.Get(name) != c.value {
				overridden[name] = c.flag
			}
		}
	}
	return overridden
}

// reportOverridden records the configs that flags take precedence over. They stay in the properties, where the broker checks
// that no flag replaces a secure listener.
func (o options) reportOverridden(set *settings.Set) {
	overridden := o.overriddenByFlags(set)
	for _, name := range slices.Sorted(maps.Keys(overridden)) {
		set.Ignore(set.Label(name), "overridden by "+o.env.flagLabel(overridden[name]))
	}
	if overridden["listeners"] != "" && o.advertise == "" && set.Get("advertised.listeners") != "" {
		set.Notice("%s replaces listeners, so the broker listens on %s only, and advertises the PLAINTEXT address of %s there",
			o.env.flagLabel("listen"), o.listen, set.Label("advertised.listeners"))
	}
}

// configReport is the output of --print-config.
type configReport struct {
	Settings []settings.Setting `json:"settings"`
	Unused   []settings.Unused  `json:"unused"`
	Notices  []string           `json:"notices"`
}

// report lists the effective flags and configs of a setup, with their sources.
func (p setup) report(flags *pflag.FlagSet) configReport {
	o, set := p.options, p.set
	r := configReport{Unused: append([]settings.Unused{}, set.Unused...), Notices: append([]string{}, set.Notices...)}
	add := func(name, value, source string) {
		r.Settings = append(r.Settings, settings.Setting{Name: name, Value: hideURLSecrets(value), Source: source})
	}
	byDefault := "default"
	if o.container {
		byDefault = "--container"
	}
	sourceOf := func(flag string) string {
		if !flags.Changed(flag) {
			return byDefault
		}
		return cmp.Or(o.env.flagSources[flag], commandLine)
	}
	add("--data", cli.AbsPath(o.data), o.dataSource)
	if o.listen != "" {
		add("--listen", o.listen, sourceOf("listen"))
	}
	add("--http", o.http, sourceOf("http"))
	if o.config != "" && !flags.Changed("config") {
		add("--config", o.config, "mounted file")
	}
	flags.Visit(func(f *pflag.Flag) {
		if !slices.Contains([]string{"data", "listen", "http", "override", "print-config", "json"}, f.Name) {
			add("--"+f.Name, f.Value.String(), sourceOf(f.Name))
		}
	})
	if id := p.derived.ClusterID; id.Value != "" {
		r.Settings = append(r.Settings, id)
	}
	if p.secretSource != "" {
		add("secret of the brokers", hidden, p.secretSource)
	}
	for _, set := range p.derived.Users {
		for _, u := range set.Users {
			add("user", u.Name, set.Source)
		}
	}
	_, unknown, _ := config.CheckProperties(set.Values)
	idle, overridden := config.Unheard(set.Values, unknown), o.overriddenByFlags(set)
	for _, name := range slices.Sorted(maps.Keys(set.Values)) {
		switch {
		case overridden[name] != "":
		case slices.Contains(idle, name) && name != "log.dir":
			r.Unused = append(r.Unused, settings.Unused{Setting: set.Label(name), Reason: "this config has no effect here"})
		case isSensitive(name):
			add(name, hidden, set.Source(name))
		default:
			add(name, set.Values[name], set.Source(name))
		}
	}
	return r
}

// urlLogin extends to the last @, because a secret key may contain a slash.
var urlLogin = regexp.MustCompile(`(?s)://.*@`)

// hideURLSecrets hides the login and the query of the URLs in a value.
func hideURLSecrets(value string) string {
	return admin.HideURLSecrets(urlLogin.ReplaceAllString(value, "://hidden@"))
}

// isSensitive reports whether a config's value may be secret. That of an unknown config may be.
func isSensitive(name string) bool {
	for rest, more := name, true; more; _, rest, more = strings.Cut(rest, ".") { // without the prefixes of listener and mechanism
		if k := cmp.Or(config.BrokerKey(rest), config.ForeignKey(rest)); k != nil {
			return k.Sensitive()
		}
	}
	return true
}

// printConfig implements --print-config.
func printConfig(s *cli.Session, o options, flags *pflag.FlagSet) error {
	setups, err := o.setups()
	if err != nil {
		return err
	}
	r := setups[0].report(flags)
	err = s.Print(r, func() error {
		table := s.Table("NAME", "VALUE", "SOURCE")
		for _, one := range r.Settings {
			table.Row(one.Name, strings.Join(strings.Fields(one.Value), " "), one.Source)
		}
		if err := table.Flush(); err != nil {
			return err
		}
		for _, u := range r.Unused {
			cli.Printf(s.Out, "not used: %s: %s\n", u.Setting, u.Reason)
		}
		for _, notice := range r.Notices {
			cli.Printf(s.Out, "note: %s\n", notice)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := setups[0].refusal(); err != nil {
		return &cli.Failure{Exit: cli.ExitUsage, Message: "the broker would not start: " + err.Error(), Hint: "see docs/deploy/containers.md"}
	}
	return nil
}
