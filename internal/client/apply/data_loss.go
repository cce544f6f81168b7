package apply

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
	"millrace/node/config"
)

// removal returns which changes of a config need consent because they can remove records.
func removal(id ID) config.Removal {
	// Disabling a table removes only records beyond the topic's own retention, which the operator has chosen.
	if id.Key == config.TableEnable {
		return config.Never
	}
	return id.config().Removal()
}

// markDeletedTopics marks each pruned topic as data loss, and names its set-aside copies.
func (c *Cluster) markDeletedTopics(ctx context.Context, p *Plan) {
	pruned := map[string]*Change{}
	for _, ch := range p.Changes {
		if ch.deletesTopic() {
			pruned[ch.Name], ch.DataLoss = ch, "deletes the topic with all its records"
		}
	}
	if len(pruned) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	for name, warning := range c.Admin.CopyWarnings(ctx, slices.Collect(maps.Keys(pruned))) {
		pruned[name].DataLoss += "; " + human.OneLine(warning)
	}
}

func (ch *Change) deletesTopic() bool {
	return ch.Kind == kindTopic && ch.Key == "" && ch.Action == Delete
}

// consentName is what Options.AllowDataLoss must match: a topic's name, or KIND:NAME.
func (ch *Change) consentName() string {
	if ch.Kind == kindTopic {
		return ch.Name
	}
	return ch.Kind + ":" + ch.Name
}

// MissingConsent returns an error if a change needs a consent that the options do not give.
func (p *Plan) MissingConsent() error {
	var problems, names, flags []string
	var missing changecheck.Consent
	for _, ch := range p.Changes {
		name := ch.consentName()
		allowed := slices.ContainsFunc(p.options.AllowDataLoss, func(pattern string) bool {
			matched, _ := path.Match(pattern, name) // an invalid pattern allows nothing
			return matched || pattern == name
		})
		if ch.DataLoss != "" && !allowed {
			problems = append(problems, ch.Subject()+": "+ch.DataLoss)
			names = append(names, name)
		}
		if ch.Lockout != "" && !p.options.AllowLockout {
			problems = append(problems, ch.Subject()+": "+ch.Lockout)
			missing.Lockout = true
		}
		if ch.Widening != "" && !p.options.AllowWidening {
			problems = append(problems, ch.Subject()+": "+ch.Widening)
			missing.Widening = true
		}
	}
	if len(problems) == 0 {
		return nil
	}
	if names = slices.Compact(slices.Sorted(slices.Values(names))); len(names) > 0 {
		flags = append(flags, "--allow-data-loss "+human.ShellArgument(strings.Join(names[:min(len(names), maxProblems)], ","), "NAMES"))
	}
	flags = append(flags, missing.Flags()...)
	return &admin.Error{Kind: admin.Rejected, Message: "consent is missing for " + listProblems(problems),
		Hint: "nothing was changed; if this is intended, run `millrace apply` with " + strings.Join(flags, " ")}
}
