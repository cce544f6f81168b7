package security

import (
	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/store"
)

// Service authenticates SASL clients and serves the APIs for ACLs, users, delegation tokens and quotas.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker     *core.Broker
	passwords  *passwordCache
	http       httpLogins
	hasSubject SubjectLookup
	// undeclaredOfFiles is what ReportUndeclared was last given.
	undeclaredOfFiles *host.Snapshot[[]health.Undeclared]
}

// New returns the feature for a broker.
func New(b *core.Broker, hasSubject SubjectLookup) *Service {
	s := &Service{broker: b, hasSubject: hasSubject}
	describe, alter := core.Needs(access.Cluster, access.Describe), core.Needs(access.Cluster, access.Alter)
	s.Feature = core.Feature{
		Name: "security",
		Routes: []core.Route{
			core.NewStagedRoute(core.NoRequirements, s.saslHandshake, 0, 1),
			core.NewRoute(describe, s.describeACLs, 1, 3),
			core.NewRoute(alter, s.createACLs, 1, 3),
			core.NewRoute(alter, s.deleteACLs, 1, 3),
			core.NewStagedRoute(core.NoRequirements, s.saslAuthenticate, 0, 2),
			core.NewRoute(core.Needs(access.User, access.CreateTokens), s.createDelegationToken, 1, 3),
			core.NewRoute(core.NoRequirements, s.renewDelegationToken, 1, 2),
			core.NewRoute(core.NoRequirements, s.expireDelegationToken, 1, 2),
			core.NewRoute(core.Needs(access.DelegationToken, access.Describe).Or(access.User, access.DescribeTokens), s.describeDelegationToken, 1, 3),
			core.NewRoute(core.Needs(access.Cluster, access.DescribeConfigs), s.describeClientQuotas, 0, 1),
			core.NewRoute(core.Needs(access.Cluster, access.AlterConfigs), s.alterClientQuotas, 0, 1),
			core.NewRoute(describe, s.describeUserScramCredentials, 0, 0),
			core.NewRoute(alter, s.alterUserScramCredentials, 0, 0),
		},
		AdminCalls: []core.AdminCall{
			core.AdminPerResource(adminapi.CallAccessInfo, describe, s.accessInfo), comparePasswordsCall(),
		},
		Start: s.applyDeclaredUsers,
		Init: func() (err error) {
			s.undeclaredOfFiles = host.NewSnapshot(b.Host.Tasks, new([]health.Undeclared))
			if err = s.initHTTPLogins(&b.Config); err != nil {
				return err
			}
			s.passwords, err = newPasswordCache(b.Host, b.Config.Listeners)
			return err
		},
		Metrics:        func(*store.Overview) []core.Metric { return certificateMetrics(&b.Config) },
		OwnProblems:    s.ownProblems,
		NewSASLSession: s.newSession,
	}
	return s
}

func (s *Service) ownProblems(image *catalog.Image) []health.Problem {
	return append(certificateProblems(&s.broker.Config, s.broker.Host.Clock.Wall()), s.undeclaredProblems(image)...)
}
