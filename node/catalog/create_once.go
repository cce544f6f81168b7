package catalog

import (
	"hash/crc32"
	"strconv"

	"millrace/internal/base/level"
)

// From level 11 on, the deletion of a topic changes one of deletionSlots documents, which a hash of its name selects.
// Names share slots so that the metadata does not grow with every deletion.
const (
	deletionPrefix = "topics/deletion/"
	deletionSlots  = 1024
)

// CreateTopicOnce is a CreateTopic that takes effect at most once, however often and late it is proposed. It fails with
// Conflict if a topic of its name may have been deleted since the command was built. It needs feature level 11.
type CreateTopicOnce struct {
	CreateTopic
	// LastDeletion is the result of Image.LastDeletion before the first proposal.
	LastDeletion uint64
}

// LastDeletion returns a number that changes with each deletion of a topic of this name, and of some other names.
func (i *Image) LastDeletion(name string) uint64 {
	return i.Document(deletionKey(name), new(bool))
}

func (i *Image) recordDeletion(name string) {
	if i.Level() >= level.Eleven {
		i.putDocument(deletionKey(name), true)
	}
}

func deletionKey(name string) string {
	return deletionPrefix + strconv.Itoa(int(crc32.ChecksumIEEE([]byte(name))%deletionSlots))
}

func (c CreateTopicOnce) apply(i *Image) Result {
	if t, ok := i.TopicByID(c.ID); ok && t.Name == c.Name { // an earlier attempt has created it
		return Result{Topic: t}
	}
	if i.LastDeletion(c.Name) != c.LastDeletion {
		return refuse(Conflict, "topic %q may have been deleted concurrently", c.Name)
	}
	return i.createTopic(c.CreateTopic)
}

func (CreateTopicOnce) kind() byte { return kindCreateTopicOnce }

func (c CreateTopicOnce) put(w *writer) {
	c.CreateTopic.put(w)
	w.uint(c.LastDeletion)
}

func getCreateTopicOnce(r *reader) CreateTopicOnce {
	return CreateTopicOnce{getCreateTopic(r, commandVersion(kindCreateTopic, level.Eleven)), r.Unsigned()}
}
