package apply

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/node/config"
)

// removal returns which changes of a config need consent because they can remove records.
func removal(id ID) config.Removal {
	// Disabling a table removes only records beyond the topic's own retention, and pipelines for 0.3.0 do it without consent.
	if id.Key == config.TableEnable {
		return config.Never
	}
	if key := definition(id); key != nil {
		return key.Removes
	}
	return config.Never
}

// markDataLoss marks the changes that remove records.
func (c *Cluster) markDataLoss(ctx context.Context, p *Plan) error {
	inherits := func(ch *Change) bool {
		return ch.Action != Update && brokerConfigOf(ch.ID) != "" && removal(ch.ID).Possible()
	}
	if slices.ContainsFunc(p.Changes, inherits) {
		wanted := map[ID][]string{}
		for _, name := range p.state.brokers {
			wanted[ID{Kind: kindBroker, Name: name}] = nil
		}
		// A broker that cannot be read stays unknown, which needs consent.
		if err := c.readConfigs(ctx, p.state, wanted); err != nil && ctx.Err() != nil {
			return err
		}
	}
	planned := p.brokerChanges()
	for _, ch := range p.Changes {
		ch.DataLoss = p.state.dataLoss(ch, planned)
		if inherits(ch) && ch.Action == Create && ch.Note != "" { // the note has the value of whichever broker answered
			var values []string
			for _, t := range p.state.transitions(ch, planned) {
				values = append(values, t.before)
			}
			ch.Note = inheritedNote + strings.Join(slices.Compact(slices.Sorted(slices.Values(values))), " or ")
		}
	}
	c.nameCopies(ctx, p)
	return nil
}

// nameCopies adds the set-aside copies of each pruned topic to its data loss.
func (c *Cluster) nameCopies(ctx context.Context, p *Plan) {
	pruned := map[string]*Change{}
	for _, ch := range p.Changes {
		if ch.deletesTopic() {
			pruned[ch.Name] = ch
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

// dataLoss returns why a change removes records, or "".
func (s *state) dataLoss(ch *Change, planned map[ID]*Change) string {
	if ch.deletesTopic() {
		return "deletes the topic with all its records"
	}
	if !ch.isConfig() {
		return ""
	}
	removes := removal(ch.ID)
	// Backups and deleted topics have records even if no topic exists.
	onlyForTopics := ch.Kind == kindBroker && strings.HasPrefix(ch.Key, "log.")
	if !removes.Possible() || (onlyForTopics && !s.hasRecords) {
		return ""
	}
	for _, t := range s.transitions(ch, planned) {
		switch {
		case !removes.By(t.before, t.after):
		case ch.To == hiddenValue || ch.From == hiddenValue:
			return "the new value can remove records"
		default:
			return fmt.Sprintf("going from %s to %s can remove records", t.before, t.after)
		}
	}
	return ""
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
	lockout := false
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
			lockout = true
		}
	}
	if len(problems) == 0 {
		return nil
	}
	if names = slices.Compact(slices.Sorted(slices.Values(names))); len(names) > 0 {
		flags = append(flags, "--allow-data-loss "+human.ShellArgument(strings.Join(names[:min(len(names), maxProblems)], ","), "NAMES"))
	}
	if lockout {
		flags = append(flags, "--allow-lockout")
	}
	return &admin.Error{Kind: admin.Rejected, Message: "consent is missing for " + listProblems(problems),
		Hint: "nothing was changed; if this is intended, run `millrace apply` with " + strings.Join(flags, " ")}
}
