package admin

import (
	"strings"

	"millrace/net/wire"
	"millrace/node/internal/core"
)

// apiVersions answers what this broker speaks (KIP-35, KIP-511, KIP-584, KIP-1242).
//
// Versions: 3 names the client's software and tells features of the cluster; 4 also those whose lowest level is 0; 5 names the
// broker that the client means, which may be another one that has its address by now. A version that is not known
// here is answered in version 0 with UNSUPPORTED_VERSION and the range of this API alone, so that a newer client can
// ask again. The response header is version 0 always.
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
	a.ApiKeys = b.Served().ApiKeys()
	if c.Version >= 3 {
		s.describeFeatures(a, b.Store.Catalog(), c.Version)
	}
	return a
}

// shortCopy limits what is kept of a string that an unauthenticated client can send.
func shortCopy(s string) string { return strings.Clone(s[:min(len(s), 255)]) }

// checkTarget says whether this is the broker that the client means, if it names one: by its cluster and its id.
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

// SoftwareName tells if a client's name or version is one (KIP-511): letters, digits, '-' and '.', the first and last
// a letter or digit.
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
