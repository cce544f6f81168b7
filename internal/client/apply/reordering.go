package apply

import (
	"context"
	"maps"
	"slices"
)

// markReordering adds a warning to each topic that gets more partitions while an ordered share group has a backlog.
func (c *Cluster) markReordering(ctx context.Context, p *Plan) {
	growing := map[string]*Change{}
	for _, ch := range p.Changes {
		if ch.Kind == kindTopic && ch.Key == "" && ch.Action == Update {
			growing[ch.Name] = ch
		}
	}
	if len(growing) == 0 {
		return
	}
	for name, warnings := range c.Admin.ReorderWarnings(ctx, slices.Collect(maps.Keys(growing))) {
		for _, warning := range warnings {
			growing[name].Note += "; warning: " + warning
		}
	}
}
