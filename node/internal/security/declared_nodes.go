package security

import (
	"fmt"
	"strconv"
	"strings"

	"millrace/node/catalog"
)

// nodeDocuments, followed by a node's ID, is the key of its nodeRecord. Release 0.8.0 keeps these documents without
// reading them, so they need no feature level. It would drop a new field of the declaredRecord.
const nodeDocuments = declaredDocument + "/"

// declarer is the broker that declares sets.
type declarer struct {
	node      int32
	directory catalog.ID
}

// nodeRecord has the last set of each source that a broker has started with.
type nodeRecord struct {
	// Directory ties the record to a data directory. A replacement under the same node ID has no previous sets.
	Directory string             `json:"directory"`
	Sets      map[string]nodeSet `json:"sets"`
}

// nodeSet describes a set by fingerprints.
type nodeSet struct {
	Fingerprint []byte `json:"fingerprint"`
	// Users has the fingerprint of each user's password.
	Users map[string][]byte `json:"users"`
}

func (d declarer) key() string { return fmt.Sprint(nodeDocuments, d.node) }

// read returns the broker's record, which may have no sets, and the version of its document.
func (d declarer) read(image *catalog.Image) (r nodeRecord, version uint64) {
	version = image.Document(d.key(), &r)
	if r.Directory != d.directory.String() {
		r = nodeRecord{Directory: d.directory.String(), Sets: map[string]nodeSet{}}
	}
	return r, version
}

// deleteRemovedNodes returns the commands that delete the records of the brokers which have left the cluster.
func deleteRemovedNodes(image *catalog.Image, self declarer) (commands []catalog.Command) {
	for key, d := range image.Documents.All {
		name, isRecord := strings.CutPrefix(string(key), nodeDocuments)
		node, err := strconv.ParseInt(name, 10, 32)
		if !isRecord || err != nil || int32(node) == self.node {
			continue
		}
		if _, registered := image.Broker(int32(node)); !registered {
			commands = append(commands, catalog.SetDocument{Key: string(key), Version: d.Version})
		}
	}
	return commands
}
