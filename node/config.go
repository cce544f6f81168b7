package node

import (
	"millrace/internal/api/adminapi"
	"millrace/internal/base/address"
	"millrace/node/internal/core"
	"millrace/node/internal/reassignment"
)

type (
	// Config configures a broker. The zero value is a standalone broker with id 1 on 127.0.0.1:9092. See [core.Config] for
	// the fields.
	Config = core.Config
	// Peer is a broker of the cluster and its peer address.
	Peer = address.Peer
	// PeerTransition lists the credentials that a broker accepts from other brokers besides its own.
	PeerTransition = core.PeerTransition
	// Listener is a client listener.
	Listener = core.Listener
	// KeyRefresher is implemented by login.Keys that refresh themselves in the background while the broker runs.
	KeyRefresher = core.KeyRefresher
	// StoreLoader loads the key store and the trust store of a TLS listener.
	StoreLoader = core.StoreLoader
	// Risk is a security warning about the configuration.
	Risk = core.Risk
	// AuditLine is one event of the audit log.
	AuditLine = core.AuditLine
	// SchemaDecoder parses a registered schema for validation on produce.
	SchemaDecoder = core.SchemaDecoder
	// SchemaSource is a registered schema with its resolved references.
	SchemaSource = core.SchemaSource
	// SchemaImport is a resolved reference of a schema.
	SchemaImport = core.SchemaImport
	// ParsedSchema is the result of a SchemaDecoder.
	ParsedSchema = core.ParsedSchema
)

var (
	// ErrConfig is wrapped by errors that report an invalid configuration.
	ErrConfig = core.ErrConfig
	// ErrFirstStart marks an ErrConfig that is only a warning for a broker that already has a data directory.
	ErrFirstStart = core.ErrFirstStart
)

const (
	// BalanceConfig is the broker config that enables automatic reassignments.
	BalanceConfig = adminapi.BalanceConfig
	// LeaderRacksConfig is the broker config that lists the preferred racks for leaders.
	LeaderRacksConfig = reassignment.LeaderRacksConfig
	// RecommendedMemory is the smallest memory limit under which a broker is known to run under load.
	RecommendedMemory = core.RecommendedMemory
)

// ParsePeer parses ID@HOST:PORT.
func ParsePeer(text string) (Peer, error) { return address.ParsePeer(text) }

// PoolBytes returns how many bytes of free buffers the host should keep under a memory limit; 0 is the host's default.
func PoolBytes(limit int64) int64 { return core.PoolBytes(limit) }

// RuntimeMemory returns the part of a broker's memory limit that is left for the Go runtime, for debug.SetMemoryLimit.
func RuntimeMemory(limit int64) int64 { return core.RuntimeMemory(limit) }
