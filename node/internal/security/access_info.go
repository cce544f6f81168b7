package security

import (
	"maps"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/access"
	"millrace/node/config"
	"millrace/node/internal/core"
)

// SubjectLookup reports whether a subject of the Schema Registry has a version. It may wait up to a timeout.
type SubjectLookup func(subject string, timeout time.Duration) (bool, error)

const subjectTimeout = 3 * time.Second

// accessInfo gives tools what they need to predict the broker's decisions.
func (s *Service) accessInfo(c *core.Request, q *adminapi.AccessQuery) (*adminapi.AccessInfo, error) {
	info := &adminapi.AccessInfo{Client: c.Principal}
	if !c.Allowed(core.OnCluster(access.Describe)) {
		return info, nil
	}
	b := s.broker
	settings := &adminapi.AccessSettings{
		ReadsGroups: config.ReadsGroups(b.Config.Properties), Connections: b.Server.Numbers.Connections.Load(),
		OtherUsers: otherUsers(&b.Config),
	}
	if b.Rules != nil {
		settings.SuperUsers, settings.AllowsEveryone = b.Rules.SuperUsers, b.Rules.Lenient
	}
	for _, l := range b.Config.Listeners {
		if l.Protocol.Login() {
			settings.Mechanisms = append(settings.Mechanisms, l.SASL.Mechanisms...)
		}
	}
	slices.Sort(settings.Mechanisms)
	settings.Mechanisms, info.Settings = slices.Compact(settings.Mechanisms), settings
	var err error
	if q.Subject != "" {
		info.SubjectExists = new(bool)
		c.Blocked(func() { *info.SubjectExists, err = s.hasSubject(q.Subject, subjectTimeout) })
	}
	return info, err
}

// otherUsers returns whom a broker's listeners and console admit without a stored password.
func otherUsers(c *core.Config) *adminapi.OtherUsers {
	users := &adminapi.OtherUsers{Any: c.Properties[config.SSOClientID] != ""}
	for _, l := range c.Listeners {
		switch {
		case l.Protocol.Login():
			users.Any = users.Any || slices.Contains(l.SASL.Mechanisms, "OAUTHBEARER")
			users.Names = append(users.Names, slices.Sorted(maps.Keys(l.SASL.Users))...)
		case l.Protocol.TLS():
			users.Any = true
		}
	}
	slices.Sort(users.Names)
	users.Names = slices.Compact(users.Names)
	return users
}
