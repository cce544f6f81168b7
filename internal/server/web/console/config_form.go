package console

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
	"millrace/node/config"
)

// editConfig is the form for one config of any resource, whose present state is now. The broker validates the value,
// and the user applies its preview. back is the address of the resource's configs.
func editConfig(
	q *request, k admin.Client, p *page, r admin.ConfigResource, now admin.Config, back string,
) (*page, error) {
	current := configWords(now.Name, now.DisplayValue()) + " (" + admin.DescribeSource(&now) + ")"
	q.shows("Current value", strings.ReplaceAll(current, "`", ""))
	in := &field{Name: "value", Label: "New value", Focus: true, Placeholder: "The default",
		Hint: "Times and sizes may have a unit, such as `7d` or `10GB`. Leave it empty to use the default."}
	change := admin.ConfigChange{Name: now.Name, Op: kmsg.IncrementalAlterConfigOpDelete}
	id := changecheck.ConfigChanges(r, []admin.ConfigChange{change})[0].(*changecheck.Config).ID
	if now.Sensitive {
		in.Hint = "The present value is hidden. Leave this empty to remove it."
	} else if now.Source == id.OverrideSource().String() {
		in.Value = *cmp.Or(now.Value, new(""))
	}
	f := &form{Submit: "Preview", Cancel: back, Fields: []*field{in},
		Text: []string{now.Documentation, "It is now " + current + "."}}
	if !q.submitted(f) {
		return f.show(p)
	}
	value, err := human.ConfigValue(now.Name, strings.TrimSpace(in.Value))
	if err != nil {
		in.Error = err.Error()
		return f.show(p)
	}
	if value != "" {
		change.Op, change.Value = kmsg.IncrementalAlterConfigOpSet, &value
	}
	changes := []admin.ConfigChange{change}
	checked := changecheck.ConfigChanges(r, changes)[0].(*changecheck.Config)
	checked.Resolve, checked.Secret = value == "", now.Sensitive
	if !q.checked(k, f, checked) || !f.succeeded(k.AlterConfigs(q.ctx, r, changes, true)) {
		return f.show(p)
	}
	applied := q.previewed(f, configPreview(checked, now, q.warnings))
	if applied && f.succeeded(k.AlterConfigs(q.ctx, r, changes, false)) {
		return q.done(back, "Changed %s.", now.Name)
	}
	return f.show(p)
}

// configPreview describes a checked change. If it can remove records, the user confirms it like a deletion.
func configPreview(change *changecheck.Config, now admin.Config, warnings []string) *preview {
	then := configWords(now.Name, change.Value)
	if change.Op == kmsg.IncrementalAlterConfigOpDelete {
		then = defaultWords(change, now)
	}
	when := "The change takes effect at once."
	if change.Extent != "" {
		when = "Retention applies it at its next check, and frees only whole segments."
	}
	p := &preview{Submit: "Apply", Warnings: warnings,
		Text:  []string{"It will be " + then + ". " + when},
		Facts: []fact{{"Resulting value", strings.ReplaceAll(then, "`", "")}}}
	if change.Loss != nil {
		p.Confirm = change.ID.Name
		if change.ID.Kind == changecheck.KindBroker { // "default" or "1" would not say what is at stake
			p.Confirm = now.Name
		}
		p.Facts = append(p.Facts, fact{"Can remove records", "yes"})
	}
	if change.Extent != "" {
		p.Facts = append(p.Facts, fact{lossLabel, lossText(change.ExtentRecords)})
	}
	return p
}

// defaultWords describes the value that a config takes once it is deleted from its resource.
func defaultWords(deletion *changecheck.Config, now admin.Config) string {
	own := deletion.ID.OverrideSource().String()
	var values []string
	for _, t := range deletion.Transitions {
		if words := configWords(now.Name, t.After); t.After != config.UnknownValue && !slices.Contains(values, words) {
			values = append(values, words)
		}
	}
	if values != nil {
		return "the default: " + strings.Join(values, ", or on some brokers ")
	}
	if now.Source != own {
		return "unchanged: " + configWords(now.Name, now.DisplayValue())
	}
	for _, below := range now.Synonyms {
		if below.Source != own && below.Value != nil {
			return "the default, from `" + below.Name + "`: " + configWords(below.Name, *below.Value)
		}
	}
	return "the default, which the brokers do not report to you"
}

// configWords returns a config's value with its meaning.
func configWords(name, value string) string {
	if meaning := readable(name, value); meaning != "" {
		return "`" + value + "`, which is " + meaning
	}
	return "`" + cmp.Or(value, `""`) + "`"
}

// readable returns a config's time or size with a unit, or "" for another value.
func readable(name, value string) string {
	n, err := strconv.ParseInt(value, 10, 64)
	unit, isTime := human.ConfigTimeUnit(name)
	switch {
	case err != nil:
	case n > 1<<62, n == -1 && strings.Contains(name, "retention."):
		return "no limit"
	case n < 0:
	case isTime:
		return duration(float64(n) * unit.Seconds())
	case strings.HasSuffix(name, ".bytes"):
		return byteSize(float64(n))
	}
	return ""
}
