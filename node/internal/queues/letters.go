package queues

import (
	"millrace/internal/api/adminapi"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
)

// letterTopics has the dead letter topic of each group, and the number of groups that name each topic.
type letterTopics struct {
	byGroup map[string]string
	users   map[string]int
}

func findLetterTopics(image *catalog.Image) letterTopics {
	all := letterTopics{byGroup: map[string]string{}, users: map[string]int{}}
	for _, r := range image.Resources.All {
		name, _ := r.Configs.Get(config.DeadLetterTopic)
		if r.Type == catalog.ResourceGroup && name != "" {
			all.byGroup[r.Name] = name
			all.users[name]++
		}
	}
	return all
}

// target describes a group's dead letter topic to the principal of a request.
func (all letterTopics) target(c *core.Request, group string) adminapi.LetterTarget {
	name := all.byGroup[group]
	if name == "" || !c.Allowed(core.OnTopic(access.Describe, name)) {
		return adminapi.LetterTarget{}
	}
	return adminapi.LetterTarget{
		LetterTopic:      name,
		LettersExclusive: all.users[name] == 1,
		LettersHidden:    !c.Allowed(core.OnTopic(access.Read, name)),
		ReplayHidden:     !c.Allowed(core.OnGroup(access.Describe, adminapi.ReplayGroup(group))),
	}
}
