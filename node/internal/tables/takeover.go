package tables

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"millrace/internal/iceberg"
	"millrace/node/internal/tables/commit"
)

// takeOver continues a table of the built-in catalog with its rows, after a copy of the cluster has paused it. The
// successor has a directory of its own, and so never deletes the earlier files.
func (s *Service) takeOver(topic string) error {
	if s.backend.Catalog != nil {
		return errors.New("an external catalog does not show which cluster has written which rows: rebuild the table with --take-over")
	}
	if err := s.checkWritable(); err != nil {
		return err
	}
	c := &builtinCatalog{Service: s}
	p, table, err := c.current(topic, requestTimeout)
	if err == nil {
		err = c.checkNewest(p, table.Metadata)
	}
	if pauseReason(err) != "" {
		return fmt.Errorf("%w; only `millrace table rebuild %s --take-over` can continue, from the log", err, topic)
	} else if err != nil {
		return err
	}
	if err := s.owner.separateIfCopy(); err != nil {
		return err
	}
	image, err := s.broker.Latest()
	if err != nil {
		return err
	}
	recorded, _ := recordedHeartbeat(image)
	if table.Metadata.Properties[commit.OwnerKey] == recorded.Owner {
		return nil
	}
	m, err := table.Metadata.Apply(iceberg.Commit{}, s.wall()) // a copy
	if err != nil {
		return err
	}
	if m.UUID, err = s.newUUID(); err != nil {
		return err
	}
	m.Location, m.MetadataLog = s.backend.URL+"/tables/"+m.UUID, m.MetadataLog[:0]
	m.Properties[commit.OwnerKey] = recorded.Owner
	_, err = c.register(topic, p.version, m)
	return err
}

// checkNewest fails if a later commit may have deleted files of this version.
func (c *builtinCatalog) checkNewest(p pointer, m *iceberg.Metadata) error {
	dir, err := c.objectName(m.Location + "/metadata/")
	if err != nil {
		return err
	}
	for after := ""; ; {
		page, err := c.backend.Bucket.List(dir, after, c.deadline())
		if err != nil || len(page) == 0 {
			return err
		}
		for _, o := range page {
			digits, _, _ := strings.Cut(strings.TrimPrefix(o.Name, dir), "-")
			if number, err := strconv.ParseInt(digits, 10, 64); err == nil && number > p.Number {
				return pausef(copiedCluster, "%q is newer than this cluster's last commit", c.backend.URL+"/"+o.Name)
			}
			after = o.Name
		}
	}
}

// separateIfCopy makes a copied cluster an owner of its own. Each table then stays paused until it is taken over or rebuilt.
func (g *ownerGuard) separateIfCopy() error {
	_, _, version, err := g.compare()
	if pauseReason(err) == copiedCluster {
		return g.newOwner(version)
	}
	return err
}
