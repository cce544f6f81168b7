package faultapi

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"millrace"
	"millrace/internal/server/web/rest"
	"millrace/internal/testkit/faultapi/faultwire"
	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/testcluster"
)

type api struct {
	cluster *testcluster.Cluster
	rules   *faultrule.Injector
}

func (a *api) routes() map[string]route {
	const get, post, remove = http.MethodGet, http.MethodPost, http.MethodDelete
	routes := map[string]route{
		"/state":                    {get: withoutBody(func(*http.Request) (any, error) { return a.stateAfter(nil) })},
		"/brokers/{id}/{operation}": {post: withoutBody(a.changeBroker)},
		"/power-off":                {post: withBody(a.powerOff)},
		"/partition":                {post: withBody(a.partition)},
		"/heal":                     {post: withoutBody(a.heal)},
		"/recover":                  {post: withoutBody(a.recoverAll)},
		"/topics":                   {post: withBody(a.createTopic)},
		"/leader":                   {get: withoutBody(a.leader, "topic", "partition"), post: withBody(a.moveLeader)},
		"/coordinator":              {get: withoutBody(a.coordinator, "group", "transactionalId"), post: withBody(a.moveCoordinator)},
		"/rules":                    {get: withoutBody(a.listRules), post: withBody(a.addRule), remove: withoutBody(a.clearRules)},
		"/rules/{id}":               {get: withoutBody(a.getRule), remove: withoutBody(a.deleteRule)},
	}
	paths := strings.Join(slices.Sorted(maps.Keys(routes)), ", ")
	routes["/"] = route{"": withoutBody(func(r *http.Request) (any, error) {
		return nil, rest.Errorf(http.StatusNotFound, "the fault API has no route %.200s; the routes are %s", r.URL.Path, paths)
	})}
	return routes
}

// StateOf describes a cluster.
func StateOf(c *testcluster.Cluster) faultwire.State {
	state := faultwire.State{BootstrapServers: strings.Join(c.Addrs(), ","), Sides: append([][]int32{}, c.Sides()...)}
	for _, s := range c.Brokers() {
		b := faultwire.Broker{ID: s.ID, Address: s.Addr, Running: s.Running, Paused: s.Paused, Isolated: s.Isolated, DiskFull: s.DiskFull}
		if running := c.Broker(s.ID); running != nil {
			b.HTTP = running.HTTPURL()
		}
		state.Brokers = append(state.Brokers, b)
	}
	return state
}

func (a *api) stateAfter(err error) (any, error) { return StateOf(a.cluster), err }

// checkBrokers returns an error with the status 404 for an unknown id.
func (a *api) checkBrokers(ids ...int32) error {
	for _, id := range ids {
		if n := len(a.cluster.Addrs()); id < 1 || int(id) > n {
			return rest.Errorf(http.StatusNotFound, "there is no broker %d: the ids are 1 to %d", id, n)
		}
	}
	return nil
}

// checkOptional is checkBrokers for a field in which 0 means any broker.
func (a *api) checkOptional(id int32) error { return a.checkBrokers(cmp.Or(id, 1)) }

func parseNumber(what, text string) (int32, error) {
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return 0, rest.Errorf(http.StatusBadRequest, "%.200q is not a %s", text, what)
	}
	return int32(n), nil
}

func (a *api) changeBroker(r *http.Request) (any, error) {
	c := a.cluster
	operations := map[string]func(int32) error{
		"kill": c.Kill, "stop": c.Stop, "restart": c.Restart, "pause": c.Pause, "resume": c.Resume, "isolate": c.Isolate,
		"disconnect": c.Disconnect, "fill-disk": c.FillDisk, "free-disk": c.FreeDisk, "power-off": func(id int32) error { return c.PowerOff(id) },
	}
	operation := operations[r.PathValue("operation")]
	if operation == nil {
		return nil, rest.Errorf(http.StatusNotFound, "unknown operation %.200q; the operations are %s", r.PathValue("operation"),
			strings.Join(slices.Sorted(maps.Keys(operations)), ", "))
	}
	id, err := parseNumber("broker id", r.PathValue("id"))
	if err = cmp.Or(err, a.checkBrokers(id)); err != nil {
		return nil, err
	}
	return a.stateAfter(operation(id))
}

func (a *api) powerOff(_ *http.Request, p faultwire.PowerOff) (any, error) {
	if err := a.checkBrokers(p.Brokers...); err != nil {
		return nil, err
	}
	return a.stateAfter(a.cluster.PowerOff(p.Brokers...))
}

func (a *api) partition(_ *http.Request, p faultwire.Partition) (any, error) {
	named := slices.Concat(p.Sides...)
	if len(named) == 0 {
		return nil, rest.Errorf(http.StatusBadRequest, "the field sides must name brokers, as in [[1], [2, 3]]")
	}
	if err := a.checkBrokers(named...); err != nil {
		return nil, err
	}
	return a.stateAfter(a.cluster.Partition(p.Sides...))
}

func (a *api) heal(*http.Request) (any, error) {
	a.cluster.Heal()
	return a.stateAfter(nil)
}

func (a *api) recoverAll(r *http.Request) (any, error) {
	a.rules.Clear()
	return a.stateAfter(a.cluster.Recover(r.Context()))
}

func (a *api) createTopic(_ *http.Request, t faultwire.Topic) (any, error) {
	if t.Name == "" || t.Partitions < 0 || t.Replicas < 0 {
		return nil, rest.Errorf(http.StatusBadRequest, "a topic needs a name, and its partitions and replicas must not be negative")
	}
	return t, a.cluster.CreateTopic(millrace.Topic{Name: t.Name, Partitions: t.Partitions, Replicas: t.Replicas, Configs: t.Configs})
}

func located(broker int32, err error) (any, error) { return faultwire.Location{Broker: broker}, err }

func checkTopic(topic string) error {
	if topic == "" {
		return rest.Errorf(http.StatusBadRequest, "the topic is missing")
	}
	return nil
}

func (a *api) leader(r *http.Request) (any, error) {
	query := r.URL.Query()
	partition, err := parseNumber("partition number", cmp.Or(query.Get("partition"), "0"))
	if err = cmp.Or(err, checkTopic(query.Get("topic"))); err != nil {
		return nil, err
	}
	return located(a.cluster.Leader(r.Context(), query.Get("topic"), partition))
}

func (a *api) moveLeader(r *http.Request, m faultwire.MoveLeader) (any, error) {
	if err := cmp.Or(checkTopic(m.Topic), a.checkOptional(m.To)); err != nil {
		return nil, err
	}
	return located(a.cluster.MoveLeader(r.Context(), m.Topic, m.Partition, m.To))
}

func coordinatorKey(group, transactionalID string) (testcluster.CoordinatorType, string, error) {
	switch {
	case (group == "") == (transactionalID == ""):
		return 0, "", rest.Errorf(http.StatusBadRequest, "name either a group or a transactionalId")
	case group != "":
		return testcluster.Group, group, nil
	}
	return testcluster.Transaction, transactionalID, nil
}

func (a *api) coordinator(r *http.Request) (any, error) {
	kind, key, err := coordinatorKey(r.URL.Query().Get("group"), r.URL.Query().Get("transactionalId"))
	if err != nil {
		return nil, err
	}
	return located(a.cluster.Coordinator(r.Context(), kind, key))
}

func (a *api) moveCoordinator(r *http.Request, m faultwire.MoveCoordinator) (any, error) {
	kind, key, err := coordinatorKey(m.Group, m.TransactionalID)
	if err = cmp.Or(err, a.checkOptional(m.To)); err != nil {
		return nil, err
	}
	return located(a.cluster.MoveCoordinator(r.Context(), kind, key, m.To))
}
