package group

// Overview is the state of a group in its coordinator's memory, including changes that are not committed yet.
type Overview struct {
	GroupID, Type, State string
	Epoch                int32 // the generation of a classic group
	Members              int
	Waiting              []Waiting
}

// Overviews describes all groups for the simulator's failure reports. It changes nothing.
func (c *Coordinator) Overviews() (all []Overview) {
	add := func(id string, members int) {
		s := c.story(&StoryRequest{GroupID: id})
		all = append(all, Overview{id, s.Type, s.State, s.Epoch, members, s.Waiting})
	}
	for _, id := range sortedKeys(c.groups.classic) {
		add(id, len(c.groups.classic[id].members))
	}
	for _, id := range sortedKeys(c.groups.consumer) {
		add(id, len(c.groups.consumer[id].members))
	}
	for _, g := range c.groups.kinds.existing() {
		add(g.id, g.Summary().Members)
	}
	return all
}
