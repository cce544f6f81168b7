package tables

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/base/crc"
	"millrace/internal/base/ordered"
	"millrace/internal/table/iceberg"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/tables/commit"
)

const (
	pointerDocuments = "tables/pointer/"
	// keptMetadataFiles is the number of earlier metadata files that stay, for readers that have just been told of one.
	keptMetadataFiles = 10
	// maxObsolete limits the deletions that a pointer remembers. Further files stay in the bucket. Each restart within a
	// grace period adds about keptMetadataFiles.
	maxObsolete = 48
	// corruptReads is how often a metadata file is read before it counts as corrupt.
	corruptReads = 3
)

// pointer names the current metadata file of a table. Replacing it is the commit.
type pointer struct {
	Location string `json:"location"`
	Number   int64  `json:"number"`
	Bytes    int    `json:"bytes"`
	Checksum uint32 `json:"checksum"`
	// Obsolete are the files that have left the metadata log. The next commit deletes them.
	Obsolete []string `json:"obsolete,omitempty"`
	// NewRules is the opposite of hasOldRules. A rebuild needs it when the file cannot be read.
	NewRules bool `json:"newRules,omitempty"`

	version uint64
}

func pointerOf(image *catalog.Image, topic string) (p pointer) {
	version := image.Document(pointerDocuments+topic, &p)
	p.version = version
	return p
}

// documentNames returns what follows a prefix in the keys of documents, sorted.
func documentNames(image *catalog.Image, prefix string) (names []string) {
	image.Documents.From(ordered.String(prefix), func(key ordered.String, _ *catalog.Document) bool {
		name, ok := strings.CutPrefix(string(key), prefix)
		if ok {
			names = append(names, name)
		}
		return ok
	})
	return names
}

// builtinCatalog is an iceberg.Catalog in the cluster metadata, for one task. It has a single namespace.
type builtinCatalog struct {
	*Service
	cached iceberg.Table
	// inherited are the metadata files from before this handle. It is nil until the first commit.
	inherited []string
}

func (c *builtinCatalog) Load(id iceberg.Identifier, _ time.Duration) (iceberg.Table, error) {
	_, table, err := c.current(id.Name)
	return table, err
}

func (c *builtinCatalog) current(topic string) (pointer, iceberg.Table, error) {
	p, text, err := c.readCurrent(topic)
	if err != nil || p.Location == c.cached.MetadataLocation {
		return p, c.cached, err
	}
	var m *iceberg.Metadata
	c.compute("tables.metadata", len(text), func() { m, err = iceberg.ParseMetadata(text) })
	if err != nil {
		return p, iceberg.Table{}, fmt.Errorf("%s: %w", p.Location, err)
	}
	c.cached = iceberg.Table{MetadataLocation: p.Location, Metadata: m}
	return p, c.cached, nil
}

// readCurrent returns the latest pointer and, unless it is cached, its file.
func (c *builtinCatalog) readCurrent(topic string) (p pointer, _ []byte, _ error) {
	for range corruptReads { // later commits may also have deleted the file
		image, err := c.broker.Latest()
		if err != nil {
			return p, nil, err
		}
		p = pointerOf(image, topic)
		if p.version == 0 {
			return p, nil, iceberg.ErrNotFound
		}
		name, err := c.objectName(p.Location)
		if err != nil || p.Location == c.cached.MetadataLocation {
			return p, nil, err
		}
		text := make([]byte, p.Bytes)
		n, err := c.bucket.Get(name, 0, text)
		if err != nil && !errors.Is(err, host.ErrNotExist) {
			return p, nil, fmt.Errorf("read %s: %w", p.Location, err)
		}
		if n == p.Bytes && crc.Checksum(text) == p.Checksum {
			return p, text, nil
		}
	}
	return p, nil, pausef(metadataLost, "the table's metadata file %s is missing or corrupt", p.Location)
}

func (c *builtinCatalog) objectName(url string) (string, error) {
	if err := c.checkStorage(); err != nil {
		return "", err
	}
	name, inside := strings.CutPrefix(url, c.backend.URL+"/")
	if !inside {
		return "", pausef(commit.OutsideBucket, "the table is at %s, which is not below %s (%s)", url, config.TableURL, c.backend.URL)
	}
	return name, nil
}

func (c *builtinCatalog) Create(id iceberg.Identifier, def iceberg.Definition, _ time.Duration) (iceberg.Table, error) {
	uuid, err := c.newUUID()
	if err != nil {
		return iceberg.Table{}, err
	}
	m, err := iceberg.NewMetadata(def, uuid, c.wall())
	if err != nil {
		return iceberg.Table{}, err
	}
	table, err := c.register(id.Name, 0, m)
	if errors.Is(err, iceberg.ErrConflict) {
		err = iceberg.ErrExists
	}
	if err == nil {
		c.inherited = []string{}
	}
	return table, err
}

func (s *Service) indexObject(topic, uuid string) string {
	if strings.HasPrefix(s.backend.URL, "abfss:") && strings.HasSuffix(topic, ".") {
		topic += "~" // in Azure, no segment of a name may end with a dot
	}
	return "topics/" + topic + "/" + uuid
}

// register puts a new table in the place of the pointer with a version, which is 0 if there is none.
func (c *builtinCatalog) register(topic string, version uint64, m *iceberg.Metadata) (iceberg.Table, error) {
	// Locations are random. With this object a user finds the table after the cluster metadata is lost.
	if err := c.bucket.Upload(c.indexObject(topic, m.UUID), []byte(m.Location+"\n")); err != nil {
		return iceberg.Table{}, err
	}
	return c.replace(topic, pointer{version: version}, m)
}

func (c *builtinCatalog) Commit(id iceberg.Identifier, change iceberg.Commit, _ time.Duration) (iceberg.Table, error) {
	p, base, err := c.current(id.Name)
	if err != nil {
		return iceberg.Table{}, err
	}
	m, err := base.Metadata.Apply(change, c.wall())
	if err != nil {
		return iceberg.Table{}, err
	}
	if c.inherited == nil {
		c.inherited = append(slices.Clone(p.Obsolete), p.Location)
		for _, earlier := range base.Metadata.MetadataLog {
			c.inherited = append(c.inherited, earlier.File)
		}
	}
	p.Obsolete = c.deleteObsolete(p.Obsolete)
	m.MetadataLog = append(m.MetadataLog, iceberg.MetadataLogEntry{File: p.Location, TimestampMs: base.Metadata.LastUpdatedMs})
	for len(m.MetadataLog) > keptMetadataFiles {
		p.Obsolete = append(p.Obsolete, m.MetadataLog[0].File)
		m.MetadataLog = slices.Delete(m.MetadataLog, 0, 1)
	}
	return c.replace(id.Name, p, m)
}

// deleteObsolete returns the files that are left. A bucket that refuses deletions must not stop commits.
func (c *builtinCatalog) deleteObsolete(urls []string) []string {
	holding := c.grace().Holds(0)
	var left []string
	for i, url := range urls {
		if holding && slices.Contains(c.inherited, url) {
			left = append(left, url)
			continue
		}
		name, err := c.objectName(url)
		if err == nil && c.bucket.Delete(name) != nil {
			left = append(left, urls[i:]...)
			break
		}
	}
	return left[max(len(left)-maxObsolete, 0):]
}

// replace writes a metadata file, and makes it the successor of p. After an error the file stays, as it may be current.
func (c *builtinCatalog) replace(topic string, p pointer, m *iceberg.Metadata) (none iceberg.Table, _ error) {
	uuid, err := c.newUUID()
	if err != nil {
		return none, err
	}
	var text []byte
	c.compute("tables.metadata", p.Bytes, func() { text, err = json.Marshal(m) })
	if err != nil {
		return none, err
	}
	p.Number++
	p.NewRules = !hasOldRules(m)
	p.Location = fmt.Sprintf("%s/metadata/%05d-%s.metadata.json", m.Location, p.Number, uuid)
	p.Bytes, p.Checksum = len(text), crc.Checksum(text)
	name, err := c.objectName(p.Location)
	if err != nil {
		return none, err
	}
	if err := c.bucket.Upload(name, text); err != nil {
		return none, err
	}
	err = c.broker.Change(catalog.NewDocument(pointerDocuments+topic, p.version, p))
	if errors.Is(err, catalog.Conflict) {
		return none, iceberg.ErrConflict
	} else if err != nil {
		return none, fmt.Errorf("record the commit in the cluster metadata: %w", err)
	}
	c.cached = iceberg.Table{MetadataLocation: p.Location, Metadata: m}
	return c.cached, nil
}
