package clusteradmin

import (
	"strconv"

	"millrace/node/catalog"
	"millrace/node/config"
)

// capToCluster lowers the described configs that are capped at the number of brokers to the values in effect. Clients create topics
// with what they read. A configured value stays visible among the synonyms.
func (s *Service) capToCluster(image *catalog.Image, entries []config.Entry) []config.Entry {
	b := s.broker
	for i := range entries {
		e := &entries[i]
		var n int64
		switch name := e.Key.Name; name {
		case "default.replication.factor":
			n = int64(b.ReplicationFactor(image, name, false))
		case "offsets.topic.replication.factor", "transaction.state.log.replication.factor":
			n = int64(b.ReplicationFactor(image, name, true))
		case "transaction.state.log.min.isr":
			n = min(b.Layers(image).Int(name), int64(b.ReplicationFactor(image, "transaction.state.log.replication.factor", true)))
		default:
			continue
		}
		value := strconv.FormatInt(max(n, 1), 10) // no broker is registered in the first moments of a cluster
		e.Value = &value
		if e.Source == config.DefaultSource {
			e.Settings = []config.Setting{{Name: e.Key.Name, Value: value, Source: e.Source}}
		}
	}
	return entries
}
