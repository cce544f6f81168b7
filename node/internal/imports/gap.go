package imports

import (
	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/partition"
)

// Gap imports no records into a topic with one empty partition, which this broker leads. The partition then starts at
// offset, and its leader epochs at about epoch.
func (s *Service) Gap(topic catalog.ID, offset int64, epoch int32) error {
	begin := catalog.BeginImport{Topic: catalog.CreateTopic{ID: topic}, Import: catalog.Import{Kind: catalog.Restored}}
	if s.broker.Store.Catalog().Importing(topic) == nil {
		if err := s.broker.Change(begin); err != nil {
			return err
		}
	}
	if err := s.Copy(partition.ID{Topic: topic}, shard.Import{To: offset, LogStart: offset}, -1, nil); err != nil {
		return err
	}
	return s.broker.Change(catalog.EndImports{Topics: []catalog.ID{topic}, Stride: epoch})
}
