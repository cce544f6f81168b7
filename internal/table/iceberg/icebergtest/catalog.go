package icebergtest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/internal/table/iceberg"
)

// Fault is what happens to a request. Every fault makes a Load fail.
type Fault int

const (
	// None is a request that gets its response.
	None Fault = iota
	// LostRequest fails without an effect.
	LostRequest
	// LostResponse takes effect, and fails.
	LostResponse
	// Resent arrives twice, and returns the second response: ErrConflict or ErrExists.
	Resent
	// Late fails, and arrives with Deliver.
	Late
	// Faults is the number of values.
	Faults
)

// ErrTimeout is the error of a request without a response.
var ErrTimeout = errors.New("the simulated catalog did not respond")

// Catalog is an iceberg.Catalog in memory. Its own methods never block, and have no faults.
type Catalog struct {
	// Wall is the catalog's clock.
	Wall func() time.Time

	tables  map[iceberg.Identifier]iceberg.Table
	version int
	late    []request
}

type request func() (iceberg.Table, error)

// Load implements iceberg.Catalog.
func (c *Catalog) Load(id iceberg.Identifier, _ time.Duration) (iceberg.Table, error) {
	table, exists := c.tables[id]
	if !exists {
		return table, iceberg.ErrNotFound
	}
	return table, nil
}

// Create implements iceberg.Catalog.
func (c *Catalog) Create(id iceberg.Identifier, def iceberg.Definition, _ time.Duration) (iceberg.Table, error) {
	if _, exists := c.tables[id]; exists {
		return iceberg.Table{}, iceberg.ErrExists
	}
	m, err := iceberg.NewMetadata(def, fmt.Sprintf("00000000-0000-4000-8000-%012d", c.version), c.Wall().UnixMilli())
	if err != nil {
		return iceberg.Table{}, err
	}
	return c.store(id, m), nil
}

// Commit implements iceberg.Catalog.
func (c *Catalog) Commit(id iceberg.Identifier, commit iceberg.Commit, _ time.Duration) (iceberg.Table, error) {
	table, err := c.Load(id, 0)
	if err != nil {
		return table, err
	}
	m, err := table.Metadata.Apply(commit, c.Wall().UnixMilli())
	if err != nil {
		return iceberg.Table{}, err
	}
	return c.store(id, m), nil
}

func (c *Catalog) store(id iceberg.Identifier, m *iceberg.Metadata) iceberg.Table {
	if c.tables == nil {
		c.tables = map[iceberg.Identifier]iceberg.Table{}
	}
	c.version++
	c.tables[id] = iceberg.Table{Metadata: m, MetadataLocation: fmt.Sprintf("%s/metadata/%d.metadata.json", m.Location, c.version)}
	return c.tables[id]
}

// Drop removes a table, and leaves its files.
func (c *Catalog) Drop(id iceberg.Identifier) { delete(c.tables, id) }

// Pending returns the number of late requests that have not arrived.
func (c *Catalog) Pending() int { return len(c.late) }

// Deliver lets the i-th pending request arrive, and returns the error that its sender never sees.
func (c *Catalog) Deliver(i int) error {
	r := c.late[i]
	c.late = slices.Delete(c.late, i, i+1)
	_, err := r()
	return err
}

// Client reaches a Catalog over a network with faults.
type Client struct {
	Catalog *Catalog
	// Fault is called before each request, and may block.
	Fault func(write bool, timeout time.Duration) Fault
}

// Load implements iceberg.Catalog.
func (c Client) Load(id iceberg.Identifier, timeout time.Duration) (iceberg.Table, error) {
	if c.Fault(false, timeout) != None {
		return iceberg.Table{}, ErrTimeout
	}
	return c.Catalog.Load(id, timeout)
}

// Create implements iceberg.Catalog.
func (c Client) Create(id iceberg.Identifier, def iceberg.Definition, timeout time.Duration) (iceberg.Table, error) {
	return c.write(timeout, func() (iceberg.Table, error) { return c.Catalog.Create(id, def, timeout) })
}

// Commit implements iceberg.Catalog.
func (c Client) Commit(id iceberg.Identifier, commit iceberg.Commit, timeout time.Duration) (iceberg.Table, error) {
	return c.write(timeout, func() (iceberg.Table, error) { return c.Catalog.Commit(id, commit, timeout) })
}

func (c Client) write(timeout time.Duration, r request) (iceberg.Table, error) {
	switch c.Fault(true, timeout) {
	case None:
		return r()
	case Resent:
		_, _ = r()
		return r()
	case LostResponse:
		_, _ = r()
	case Late:
		c.Catalog.late = append(c.Catalog.late, r)
	}
	return iceberg.Table{}, ErrTimeout
}
