package clusteradmin

import (
	"strings"

	"millrace/net/wire"
	"millrace/node/internal/core"
)

// apiVersions returns the supported APIs and features (KIP-35, KIP-511, KIP-584, KIP-1242).
//
// Versions: 3 adds the client's software and the cluster's features; 4 includes features whose minimum level is 0; 5 names the
// intended broker, since its address may now belong to another. An unknown version gets a version 0 response with
// UNSUPPORTED_VERSION and the range of this API only, so that the client can retry. The response header is always version 0.
func (s *Service) apiVersions(c *core.Request, q *wire.ApiVersionsRequest) wire.Message {
	b := s.broker
	a := wire.NewApiVersionsResponse()
	if c.Version >= 3 {
		if !softwareName(q.ClientSoftwareName) || !softwareName(q.ClientSoftwareVersion) {
			a.ErrorCode = wire.ErrInvalidRequest
			return a
		}
		if code := s.checkTarget(q); code != wire.ErrNone {
			a.ErrorCode = code
			return a
		}
		c.Client.SoftwareName, c.Client.SoftwareVersion = shortCopy(q.ClientSoftwareName), shortCopy(q.ClientSoftwareVersion)
	}
	a.ApiKeys = b.Advertised(c.Client)
	if c.Version >= 3 {
		s.describeFeatures(a, b.Store.Catalog(), c.Version)
	}
	return a
}

// shortCopy limits what is kept of a string that an unauthenticated client can send.
func shortCopy(s string) string { return strings.Clone(s[:min(len(s), 255)]) }

// checkTarget checks the cluster id and broker id that the client expects, if it names them.
func (s *Service) checkTarget(q *wire.ApiVersionsRequest) wire.ErrorCode {
	switch {
	case q.ClusterId == nil && q.NodeId == -1:
		return wire.ErrNone
	case q.ClusterId == nil || q.NodeId == -1:
		return wire.ErrInvalidRequest
	case *q.ClusterId != s.broker.Store.Catalog().ClusterID || q.NodeId != s.broker.Config.NodeID:
		return wire.ErrRebootstrapRequired
	}
	return wire.ErrNone
}

// softwareName reports whether a client's software name or version is valid (KIP-511): letters, digits, '-' and '.', starting and
// ending with a letter or digit.
func softwareName(s string) bool {
	if s == "" || strings.Trim(s, "-.") != s {
		return false
	}
	for _, r := range s {
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9', r == '-', r == '.':
		default:
			return false
		}
	}
	return true
}
