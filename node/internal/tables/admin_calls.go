package tables

import (
	"errors"
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/internal/table/iceberg"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/internal/tables/commit"
)

func (s *Service) adminCalls() []core.AdminCall {
	describe, read := core.Needs(access.Topic, access.Describe), core.Needs(access.Topic, access.Read)
	return []core.AdminCall{
		core.AdminPerResource(adminapi.CallTableStatus, describe, s.serveStatus),
		core.AdminPerResource(adminapi.CallTableNames, describe, s.serveNames),
		core.AdminPerResource(adminapi.CallTableLoad, read, s.serveLoad),
		core.AdminPerResource(adminapi.CallTableRebuild, read.And(access.Topic, access.AlterConfigs), s.serveRebuild),
		core.AdminPerResource(adminapi.CallTableAcceptGaps, core.Needs(access.Topic, access.AlterConfigs), s.serveAcceptGaps),
		core.AdminPerResource(adminapi.CallTableAcceptWarnings, core.Needs(access.Topic, access.AlterConfigs),
			s.serveAcceptWarnings),
		core.AdminPerResource(adminapi.CallTableDrop, core.Needs(access.Topic, access.Delete), s.serveDrop),
		s.verifyCall(adminapi.CallTableVerifyPlan, (*verifyStep).plan),
		s.verifyCall(adminapi.CallTableVerifyFiles, (*verifyStep).files),
		s.verifyCall(adminapi.CallTableVerifyPage, (*verifyStep).page),
		s.verifyCall(adminapi.CallTableVerifyKeys, (*verifyStep).laterKeys),
	}
}

func noTable(topic string) error {
	return adminapi.Errorf(wire.ErrUnknownTopicOrPartition, "there is no table for topic %q; %s=true creates one", topic, config.TableEnable)
}

func (s *Service) storage() adminapi.TableStorage {
	return adminapi.TableStorage{URL: s.backend.URL, Endpoint: s.backend.Endpoint, Region: s.backend.Region}
}

func (s *Service) serveStatus(c *core.Request, q *adminapi.TableRequest) (*adminapi.TableReport, error) {
	if q.Topic != "" {
		if err := c.Authorize(core.OnTopic(access.Describe, q.Topic)).Err(); err != nil {
			return nil, err
		}
	}
	defer c.EndWait(c.BeginWait())
	controller := s.broker.Store.Controller()
	if controller < 0 {
		return nil, adminapi.Errorf(wire.ErrNotController, "the cluster has no reachable controller")
	}
	response, err := callWhenFree(s, s.statusCall, controller, q, statusTimeout)
	if err != nil {
		return nil, adminapi.Errorf(wire.ErrNotController, "%v", err)
	} else if err := response.Err(); err != nil {
		return nil, err
	}
	tables := slices.DeleteFunc(response.Tables, func(t adminapi.TableStatus) bool { return !c.Allowed(core.OnTopic(access.Describe, t.Topic)) })
	if q.Topic != "" && len(tables) == 0 {
		return nil, noTable(q.Topic)
	}
	var loaded *iceberg.Metadata
	if q.Topic != "" {
		s.loads.Acquire()
		loaded = s.addColumns(&tables[0])
		s.loads.Release()
	}
	guard := s.guardFor(c)
	for i := range tables {
		guard.filterStatus(&tables[i], loaded)
	}
	static := s.static()
	r := &adminapi.TableReport{Tables: append([]adminapi.TableStatus{}, tables...)}
	r.Catalog.Namespace = static.String(config.TableNamespace)
	if len(tables) > 0 || c.Allowed(core.OnCluster(access.DescribeConfigs)) {
		r.Storage, r.Catalog.URL = s.storage(), static.String(config.TableCatalogURL)
	}
	if r.Catalog.URL != "" {
		r.Catalog.Warehouse, r.Catalog.Auth = static.String(config.TableCatalogWarehouse), static.String(config.TableCatalogAuth)
	}
	return r, nil
}

func (s *Service) serveNames(c *core.Request, _ *struct{}) (*adminapi.TableNames, error) {
	r := &adminapi.TableNames{Namespace: s.static().String(config.TableNamespace), Tables: []string{}}
	for _, name := range s.builtinNames(c.LatestCatalog()) {
		if c.Allowed(core.OnTopic(access.Describe, name)) {
			r.Tables = append(r.Tables, name)
		}
	}
	return r, nil
}

func (s *Service) serveLoad(c *core.Request, q *adminapi.TableRequest) (*adminapi.TableMetadata, error) {
	if err := c.Authorize(core.OnTopic(access.Read, q.Topic)).Err(); err != nil {
		return nil, err
	}
	if s.backend.Catalog != nil {
		return nil, adminapi.Errorf(wire.ErrUnknownTopicOrPartition, "the tables are in the catalog that %s names", config.TableCatalogURL)
	}
	defer c.EndWait(c.BeginWait())
	s.loads.Acquire()
	p, text, err := (&builtinCatalog{Service: s}).readCurrent(q.Topic)
	s.loads.Release()
	if errors.Is(err, iceberg.ErrNotFound) {
		return nil, noTable(q.Topic)
	} else if err != nil {
		return nil, err
	}
	if err := s.guardFor(c).checkText(q.Topic, text); err != nil {
		return nil, err
	}
	return &adminapi.TableMetadata{Namespace: s.static().String(config.TableNamespace), Location: p.Location, Metadata: text, Storage: s.storage()}, nil
}

func (s *Service) serveRebuild(c *core.Request, q *adminapi.TableRebuildRequest) (*struct{}, error) {
	needs := []core.Permission{core.OnTopic(access.AlterConfigs, q.Topic), core.OnTopic(access.Read, q.Topic)}
	if q.TakeOver || q.KeepRows {
		needs = append(needs, core.OnCluster(access.Alter))
	}
	for _, p := range needs {
		if err := c.Authorize(p).Err(); err != nil {
			return nil, err
		}
	}
	c.AuditChange(needs[0], fmt.Sprintf("table rebuild, take over: %t, keep rows: %t", q.TakeOver, q.KeepRows))
	defer c.EndWait(c.BeginWait())
	if err := s.requestRebuild(q); err != nil {
		return nil, err
	}
	return &struct{}{}, nil
}

// loadTable reads the table of a topic, on any broker. The caller must not commit to it.
func (s *Service) loadTable(topic string) (*commit.Table, *commit.State, error) {
	image, err := s.broker.Latest()
	if err != nil {
		return nil, nil, err
	}
	t, exists := image.Topic(topic)
	if !exists {
		return nil, nil, adminapi.Errorf(wire.ErrUnknownTopicOrPartition, "topic %q does not exist", topic)
	}
	if err := s.checkStorage(); err != nil {
		return nil, nil, err
	}
	recorded, _ := recordedHeartbeat(image)
	table := commit.New(s.env(), s.identifier(topic), commit.Source{Owner: recorded.Owner, TopicID: t.ID.String()})
	state, err := table.Load()
	if errors.Is(err, iceberg.ErrNotFound) {
		err = noTable(topic)
	}
	return table, state, err
}
