package catalog

import "millrace/net/wire"

// Replacing is the document with the node id of the broker that was last replaced automatically. It exists until that
// broker is in sync.
const Replacing = "broker/replacing"

// ReplaceDirectory is LoseDirectory for an automatic replacement, and also sets Replacing. It needs feature level 9.
type ReplaceDirectory struct {
	LoseDirectory
	// Checked is the index of the image in which the proposer found the replacement safe. The command fails with Conflict
	// if any other has come between, such as a registration of the old directory or the replacement of another broker.
	Checked uint64
}

func (ReplaceDirectory) kind() byte { return kindReplaceDirectory }

func (c ReplaceDirectory) put(w *writer) {
	c.LoseDirectory.put(w)
	w.uint(c.Checked)
}

// replace decides a ReplaceDirectory. previous is the index of the command before it.
func (c ReplaceDirectory) replace(i *Image, previous uint64) Result {
	if c.Checked != previous {
		return refuse(Conflict, "the cluster metadata has changed during the check")
	}
	if result := c.lose(i); result.Error != wire.ErrNone {
		return result
	}
	return NewDocument(Replacing, i.Document(Replacing, new(int32)), c.Node).apply(i)
}
