package peer

// Dialled returns the peers to which this node has a control connection. Unlike Up, it does not require one in the other
// direction. It does not yield, so polling it leaves simulated schedules unchanged.
func (l *Links) Dialled() (nodes []int32) {
	for _, p := range *l.table.Peek() {
		if p.streams[streamControl].ready.Peek() != 0 {
			nodes = append(nodes, p.node)
		}
	}
	return nodes
}
