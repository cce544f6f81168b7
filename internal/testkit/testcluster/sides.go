package testcluster

// Sides returns the sides of the network partition, ordered by their lowest ids, or nothing if there is no partition.
func (c *Cluster) Sides() [][]int32 {
	c.links.mu.Lock()
	defer c.links.mu.Unlock()
	var sides [][]int32
	position := map[int]int{}
	for _, m := range c.members {
		side := c.links.side[m.id]
		if _, seen := position[side]; !seen {
			position[side] = len(sides)
			sides = append(sides, nil)
		}
		sides[position[side]] = append(sides[position[side]], m.id)
	}
	if len(sides) < 2 {
		return nil
	}
	return sides
}
