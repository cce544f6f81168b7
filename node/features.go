package node

import (
	"millrace/net/wire"
	"millrace/node/internal/activity"
	"millrace/node/internal/backup"
	"millrace/node/internal/buckets"
	"millrace/node/internal/clusteradmin"
	"millrace/node/internal/core"
	"millrace/node/internal/deadletters"
	"millrace/node/internal/groups"
	"millrace/node/internal/holds"
	"millrace/node/internal/imports"
	"millrace/node/internal/mirror"
	"millrace/node/internal/namespaces"
	"millrace/node/internal/queues"
	"millrace/node/internal/reassignment"
	"millrace/node/internal/records"
	"millrace/node/internal/recoveryadmin"
	"millrace/node/internal/routelimit"
	"millrace/node/internal/routing"
	"millrace/node/internal/schemalog"
	"millrace/node/internal/security"
	"millrace/node/internal/shares"
	"millrace/node/internal/telemetry"
	"millrace/node/internal/tiering"
	"millrace/node/internal/transactions"
	"millrace/node/internal/zonetraffic"
)

// features holds the features that other features or this package call directly.
type features struct {
	groups       *groups.Service
	transactions *transactions.Service
	records      *records.Service
	reassignment *reassignment.Service
	admin        *clusteradmin.Service
	registry     *schemalog.Service
	activity     *activity.Service
	security     *security.Service
	shares       *shares.Service
	telemetry    *telemetry.Service
	deadLetters  *deadletters.Service
	imports      *imports.Service
}

// create returns all features of a broker. They start in this order and stop in the reverse order. The order is part of
// every simulator trace, so a new feature goes last.
func (f *features) create(b *core.Broker) []core.Feature {
	f.groups = groups.New(b)
	f.transactions = transactions.New(b, f.groups)
	f.registry = schemalog.New(b, f.groups)
	routeLimit := routelimit.New(b)
	f.records = records.New(b, f.transactions, f.registry, routeLimit)
	f.reassignment = reassignment.New(b)
	f.telemetry = telemetry.New(b)
	f.security = security.New(b, f.registry.HasSubject)
	f.shares = shares.New(b, f.groups)
	f.groups.SetLeaders(f.shares)
	f.deadLetters = deadletters.New(b, f.records)
	stores := buckets.New(b)
	tiers := tiering.New(b, stores)
	f.imports = imports.New(b)
	backups := backup.New(b, stores, tiers, f.imports, f.transactions, f.registry)
	f.activity = activity.New(b, f.records, f.groups, f.telemetry)
	mirrors := mirror.New(b, f.imports, f.groups, f.registry)
	f.records.SetForwarder(mirrors)
	f.groups.SetHolder(mirrors)
	f.admin = clusteradmin.New(b, f.groups, f.reassignment)
	f.admin.CheckMirrored = mirror.CheckConfigChange
	f.admin.CheckNewTopic = mirrors.CheckNewTopic
	held := holds.New(b)
	return []core.Feature{
		f.records.Feature,
		{Name: "quotas", Start: b.StartQuotas},
		f.groups.Feature,
		f.transactions.Feature,
		f.reassignment.Feature,
		f.admin.Feature,
		f.security.Feature,
		f.registry.Feature,
		f.activity.Feature,
		f.shares.Feature,
		f.telemetry.Feature,
		f.deadLetters.Feature,
		stores.Feature,
		tiers.Feature,
		f.imports.Feature,
		backups.Feature,
		mirrors.Feature,
		queues.New(b, f.shares, f.deadLetters).Feature,
		f.tables(b),
		routing.New(b, stores).Feature,
		zonetraffic.New(b, routeLimit).Feature,
		routeLimit.Feature,
		recoveryadmin.New(b, stores).Feature,
		namespaces.New(b, f.reassignment.Loads, held).Feature,
		held.Feature,
	}
}

// tables returns the feature of Iceberg tables, or its substitute in a program that has not imported it.
func (f *features) tables(b *core.Broker) (feature core.Feature) {
	create, missing := core.TablesDriver.Get()
	if missing != nil {
		return core.WithoutTables(b)
	}
	feature, f.admin.FilterProblems = create(b, f.registry)
	return feature
}

// routes returns the routes of all features, sorted by API key.
func routes() []core.Route { return core.Routes(new(features).create(&core.Broker{})) }

// Served returns the APIs that a broker serves, sorted by key, with the versions that it supports.
func Served() []wire.API {
	var all []wire.API
	for _, r := range routes() {
		r.API.Min, r.API.Max = r.Min, r.Max
		all = append(all, r.API)
	}
	return all
}
