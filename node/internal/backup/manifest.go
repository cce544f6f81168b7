package backup

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/tiering"
	"millrace/node/level"
	"millrace/partition/remote"
)

const (
	manifests       = "backups/"
	manifestVersion = 1
)

func manifestName(number int32) string { return fmt.Sprintf("%s%010d", manifests, number) }

// manifest describes a backup.
type manifest struct {
	Version int            `json:"version"`
	Cluster string         `json:"cluster"`
	Number  int32          `json:"number"`
	Time    time.Time      `json:"time"`
	Topics  []*storedTopic `json:"topics"`
	// Settings are an encoded catalog.RestoreRecords. With a Nonce they are sealed by AES-256-GCM.
	Settings []byte `json:"settings"`
	Nonce    []byte `json:"nonce,omitempty"`
	// undescribed is set by a restore that finds objects of an unknown topic.
	undescribed bool
}

type storedTopic struct {
	tiering.Topic
	Stored []storedPartition `json:"stored"`
}

// needsTiered reports whether a backup relies on the topic's tiered extents.
func (t *storedTopic) needsTiered() bool {
	return slices.ContainsFunc(t.Stored, func(p storedPartition) bool { return p.Tiered > p.Start })
}

// storedPartition is a partition at the time of a backup.
type storedPartition struct {
	// Tiered storage had the offsets from Start to Tiered. Copies have the rest, up to End.
	Start  int64           `json:"start"`
	Tiered int64           `json:"tiered"`
	End    int64           `json:"end"`
	Copies []remote.Extent `json:"copies,omitempty"`
	// LastEpoch is the leader epoch of the last record, or -1 if the copies cannot be continued. LeaderEpoch is the partition's.
	LastEpoch   int32 `json:"lastEpoch"`
	LeaderEpoch int32 `json:"leaderEpoch"`
	// Queues is an encoded queue.Set.
	Queues []byte `json:"queues,omitempty"`
}

// readManifest returns the last manifest whose name has a prefix; an empty one if there is none.
func (s *Service) readManifest(prefix string) (*manifest, error) {
	m := new(manifest)
	var last host.Object
	err := s.client.Walk(prefix, func(page []host.Object) error {
		for _, o := range page {
			if len(o.Name) == len(manifestName(0)) {
				last = o
			}
		}
		return nil
	})
	if err == nil && last.Name != "" {
		err = s.client.GetJSON(last.Name, last.Size, m)
	}
	if err == nil && m.Version > manifestVersion {
		err = fmt.Errorf("%s was written by a newer release", last.Name)
	}
	return m, err
}

func newCipher(key []byte) (cipher.AEAD, error) {
	if len(key) != 32 {
		return nil, errors.New("the key must have 32 bytes")
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

// hasSecrets reports whether a backup would have credentials.
func hasSecrets(image *catalog.Image) bool {
	return image.Users.Len()+image.Tokens.Len() > 0 || slices.ContainsFunc(image.Configs(catalog.ResourceBroker, ""), func(c catalog.Config) bool {
		k := cmp.Or(config.BrokerKey(c.Name), config.ForeignKey(c.Name))
		return k == nil || k.Sensitive()
	})
}

// seal stores the users, ACLs, quotas and configs of an image.
func (m *manifest) seal(image *catalog.Image, key []byte, random io.Reader) error {
	settings := catalog.Encode(catalog.RestoreRecords{Records: image.PortableRecords()}, level.Six)
	if key == nil {
		if hasSecrets(image) {
			return errors.New("the cluster has users or secret configs, which a backup must encrypt: add --key-file")
		}
		m.Settings = settings
		return nil
	}
	aead, err := newCipher(key)
	if err != nil {
		return err
	}
	m.Nonce = make([]byte, aead.NonceSize())
	if _, err := io.ReadFull(random, m.Nonce); err != nil {
		return err
	}
	m.Settings = aead.Seal(nil, m.Nonce, settings, []byte(m.Cluster))
	return nil
}

// open is the inverse of seal.
func (m *manifest) open(key []byte) ([]catalog.Record, error) {
	settings := m.Settings
	switch {
	case m.Number == 0:
		return nil, nil
	case m.Nonce != nil && key == nil:
		return nil, errors.New("the backup is encrypted: add --key-file")
	case m.Nonce == nil && key != nil: // whoever can write to the bucket could otherwise add users
		return nil, errors.New("the backup was made without a key: leave out --key-file if that is expected")
	case key != nil:
		aead, err := newCipher(key)
		if err != nil || len(m.Nonce) != aead.NonceSize() {
			return nil, cmp.Or(err, remote.ErrCorrupt)
		}
		if settings, err = aead.Open(nil, m.Nonce, settings, []byte(m.Cluster)); err != nil {
			return nil, errors.New("the backup was made with another key")
		}
	}
	c, err := catalog.DecodeCommand(settings, level.Newest)
	records, _ := c.(catalog.RestoreRecords)
	return records.Records, err
}
