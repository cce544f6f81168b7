package node

import (
	"millrace/internal/base/address"
	"millrace/node/internal/core"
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
	// StoreLoader loads the key store and the trust store of a TLS listener.
	StoreLoader = core.StoreLoader
	// AuditLine is one event of the audit log.
	AuditLine = core.AuditLine
	// SchemaSource is a registered schema with its resolved references.
	SchemaSource = core.SchemaSource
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
	// RecommendedMemory is the smallest memory limit under which a broker is known to run under load.
	RecommendedMemory = core.RecommendedMemory
)

// ParsePeer parses ID@HOST:PORT.
func ParsePeer(text string) (Peer, error) { return address.ParsePeer(text) }

// PoolBytes returns how many bytes of free buffers the host should keep under a memory limit; 0 is the host's default.
func PoolBytes(limit int64) int64 { return core.PoolBytes(limit) }

// RuntimeMemory returns the part of a broker's memory limit that is left for the Go runtime, for debug.SetMemoryLimit.
func RuntimeMemory(limit int64) int64 { return core.RuntimeMemory(limit) }
