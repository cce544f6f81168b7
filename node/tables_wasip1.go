package node

import "millrace/node/internal/core"

// tables is empty, because each edit of a simulated test compiles the whole broker. No topic can enable a table.
func (*features) tables(*core.Broker) core.Feature { return core.Feature{Name: "tables"} }
