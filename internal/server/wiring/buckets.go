package wiring

import (
	"fmt"
	"strings"

	"millrace/internal/auth/backupkey"
	"millrace/internal/backend/objectstore"
	"millrace/node"
	"millrace/node/config"
	"millrace/node/host"
)

// openBuckets opens the object stores that the broker configs name, and reads the key of backups.
func (o *Options) openBuckets(c *node.Config, h host.Host) (err error) {
	if c.BackupKey, err = backupkey.Read(strings.TrimSpace(o.Properties[config.BackupKeyFile])); err != nil {
		return fmt.Errorf("%w: %s: %w", node.ErrConfig, config.BackupKeyFile, err)
	}
	if c.Bucket, err = o.openBucket(config.RemoteURL, h); err != nil {
		return err
	}
	if c.RouteBucket, err = o.openBucket(config.RouteURL, h); err != nil {
		return err
	}
	c.BackupBucket, err = o.openBucket(config.BackupURL, h)
	return err
}

func (o *Options) openBucket(name string, h host.Host) (host.Bucket, error) {
	address := o.Properties[name]
	if strings.TrimSpace(address) == "" {
		return nil, nil
	}
	open := objectstore.Open
	if name == config.RouteURL {
		open = objectstore.OpenForRoute
	}
	b, err := open(address, h.Clock)
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", node.ErrConfig, name, err)
	}
	return b, nil
}
