package backup

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"errors"
	"io"
	"slices"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/partition/remote"
)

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
	if image.Users.Len()+image.Tokens.Len() > 0 {
		return true
	}
	return slices.ContainsFunc(image.Configs(catalog.ResourceBroker, ""), func(c catalog.Config) bool {
		k := cmp.Or(config.BrokerKey(c.Name), config.ForeignKey(c.Name))
		return k == nil || k.Sensitive()
	})
}

// seal stores the users, ACLs, quotas and configs of an image.
func (m *manifest) seal(image *catalog.Image, key []byte, random io.Reader) error {
	settings := catalog.Encode(catalog.RestoreRecords{Records: image.PortableRecords()}, level.Six)
	if key == nil {
		if hasSecrets(image) {
			return errors.New("the cluster has users or secret configs, which a backup must encrypt: add --key-file, or set backup.key.file on the brokers")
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
	case m.Nonce == nil && key != nil: // a principal that can write to the bucket could otherwise add users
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
