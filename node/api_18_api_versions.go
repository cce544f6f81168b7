package node

import (
	"strings"

	"millrace/net/wire"
)

// apiVersions answers what this broker speaks (KIP-35, KIP-511, KIP-584, KIP-1242).
//
// Versions: 3 names the client's software and tells features of the cluster; 4 also those whose lowest level is 0; 5 names the
// broker that the client means, which may be another one that has its address by now. A version that is not known
// here is answered in version 0 with UNSUPPORTED_VERSION and the range of this API alone, so that a newer client can
// ask again. The response header is version 0 always.
func (b *Broker) apiVersions(c *call, q *wire.ApiVersionsRequest) wire.Message {
	a := wire.NewApiVersionsResponse()
	if c.Version >= 3 {
		if !softwareName(q.ClientSoftwareName) || !softwareName(q.ClientSoftwareVersion) {
			a.ErrorCode = wire.ErrInvalidRequest
			return a
		}
		if code := b.meant(q); code != wire.ErrNone {
			a.ErrorCode = code
			return a
		}
		c.client.softwareName, c.client.softwareVersion = shortCopy(q.ClientSoftwareName), shortCopy(q.ClientSoftwareVersion)
	}
	a.ApiKeys = b.servedAt[b.set.Level()].ApiKeys()
	if c.Version >= 3 {
		b.tellFeatures(a, b.set.Catalog(), c.Version)
	}
	return a
}

// shortCopy limits what is kept of a string that an unauthenticated client can send.
func shortCopy(s string) string { return strings.Clone(s[:min(len(s), 255)]) }

// meant says whether this is the broker that the client means, if it names one: by its cluster and its id.
func (b *Broker) meant(q *wire.ApiVersionsRequest) wire.ErrorCode {
	switch {
	case q.ClusterId == nil && q.NodeId == -1:
		return wire.ErrNone
	case q.ClusterId == nil || q.NodeId == -1:
		return wire.ErrInvalidRequest
	case *q.ClusterId != b.set.Catalog().ClusterID || q.NodeId != b.config.NodeID:
		return wire.ErrRebootstrapRequired
	}
	return wire.ErrNone
}

// softwareName tells if a client's name or version is one (KIP-511): letters, digits, '-' and '.', the first and last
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
