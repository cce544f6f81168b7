package v3

import (
	"cmp"
	"fmt"
	"mime"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/admin"
	"millrace/internal/format/registry"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/rest"
)

const (
	contentType  = "application/json"
	adminTimeout = 30 * time.Second
)

// object is a JSON object.
type object = map[string]any

// call is one request.
type call struct {
	*http.Request
	w       http.ResponseWriter
	user    endpoint.User
	admin   admin.Client
	cluster *kmsg.MetadataResponse // without topics
	id      string
	status  int // of a success; 0 if the handler has responded
}

// handler returns the response's body, or nil for none.
type handler func(c *call) (any, error)

// New returns the API's routes.
func New(s endpoint.Server, r *registry.Service) endpoint.Group {
	g := endpoint.Group{Name: "rest-v3", Refuse: func(w http.ResponseWriter, _ *http.Request, status int, message string) {
		rest.Fail(w, contentType, &rest.Error{Code: status, Message: message})
	}}
	add := func(method, path string, h handler) {
		g.Routes = append(g.Routes, endpoint.Route{Pattern: method + " /v3/clusters" + path, Handler: serve(h), Stream: strings.HasSuffix(path, "/records")})
	}
	const (
		cluster   = "/{cluster}"
		broker    = cluster + "/brokers/{broker}"
		topic     = cluster + "/topics/{topic}"
		partition = topic + "/partitions/{partition}"
		group     = cluster + "/consumer-groups/{group}"
		consumer  = group + "/consumers/{consumer}"
	)
	collection := func(path, item, kind string, list lister) {
		add("GET", path, all(kind, list))
		add("GET", path+item, one(kind, list))
	}
	collection("", cluster, "KafkaCluster", clusters)
	collection(cluster+"/brokers", "/{broker}", "KafkaBroker", brokers)
	collection(cluster+"/topics", "/{topic}", "KafkaTopic", topics)
	collection(topic+"/partitions", "/{partition}", "KafkaPartition", partitions)
	collection(partition+"/replicas", "/{broker}", "KafkaReplica", replicas)
	add("GET", broker+"/partition-replicas", all("KafkaReplica", replicas))
	add("GET", cluster+"/topics/-/partitions/-/reassignment", all("KafkaReassignment", reassignments))
	add("GET", topic+"/partitions/-/reassignment", all("KafkaReassignment", reassignments))
	add("GET", partition+"/reassignment", one("KafkaReassignment", reassignments))
	add("POST", cluster+"/topics", createTopic)
	add("PATCH", topic, addPartitions)
	add("DELETE", topic, deleteTopic)
	add("POST", topic+"/records", producer{s, r}.produce)
	for _, scope := range []configScope{
		{cluster + "/broker-configs", "KafkaClusterConfig", "brokers"}, {broker + "/configs", "KafkaBrokerConfig", "broker"}, {topic + "/configs", "KafkaTopicConfig", "topic"},
	} {
		collection(scope.path, "/{name}", scope.kind, scope.list)
		add("PUT", scope.path+"/{name}", scope.alter)
		add("DELETE", scope.path+"/{name}", scope.alter)
		add("POST", scope.path+":alter", scope.alter)
		if scope.resource != "brokers" {
			add("GET", cluster+"/"+scope.resource+"s/-/configs", all(scope.kind, scope.list))
		}
	}
	collection(cluster+"/consumer-groups", "/{group}", "KafkaConsumerGroup", groups)
	collection(group+"/consumers", "/{consumer}", "KafkaConsumer", consumers)
	collection(consumer+"/assignments", "/{topic}/partitions/{partition}", "KafkaConsumerAssignment", assignments)
	collection(group+"/lags", "/{topic}/partitions/{partition}", "KafkaConsumerLag", lags)
	add("GET", group+"/lag-summary", lagSummary)
	add("GET", cluster+"/acls", all("KafkaAcl", searchACLs))
	add("POST", cluster+"/acls", createACLs)
	add("POST", cluster+"/acls:batch", createACLs)
	add("DELETE", cluster+"/acls", deleteACLs)
	return g
}

func serve(h handler) endpoint.Handler {
	return func(w http.ResponseWriter, r *http.Request, u endpoint.User) {
		c := &call{Request: r, w: w, user: u, status: http.StatusOK}
		var body any
		err := c.begin()
		if err == nil {
			body, err = h(c)
		}
		switch {
		case err != nil:
			rest.Fail(w, contentType, err)
		case c.status == 0:
		case body != nil:
			rest.Write(w, contentType, c.status, body)
		case c.status == http.StatusOK:
			w.WriteHeader(http.StatusNoContent)
		default:
			w.WriteHeader(c.status)
		}
	}
}

func (c *call) begin() error {
	if header := c.Header.Get("Content-Type"); header != "" && c.ContentLength != 0 {
		if t, _, _ := mime.ParseMediaType(header); t != contentType && t != "application/x-ndjson" {
			return rest.Errorf(415, "unsupported Content-Type %q; use %s", header, contentType)
		}
	}
	k, err := c.user.Kafka()
	if err = cmp.Or(err, rest.CheckQuota(c.user)); err != nil {
		return err
	}
	c.admin = admin.NewClient(k, adminTimeout)
	if c.cluster, err = rest.Metadata(c.Context(), k, []string{}); err != nil {
		return err
	}
	if c.cluster.ClusterID != nil {
		c.id = *c.cluster.ClusterID
	}
	if c.excludes("cluster", c.id) {
		return rest.Errorf(404, "Cluster %s cannot be found; GET /v3/clusters has the id.", c.PathValue("cluster"))
	}
	return nil
}

// lister returns the resources that match the wildcards of the request's path.
type lister func(c *call) ([]object, error)

func all(kind string, list lister) handler {
	return func(c *call) (any, error) {
		data, err := list(c)
		for _, o := range data {
			o["kind"] = kind
		}
		return object{"kind": kind + "List", "metadata": object{"self": endpoint.BaseURL(c.Request) + c.URL.RequestURI(), "next": nil}, "data": append([]object{}, data...)}, err
	}
}

func one(kind string, list lister) handler {
	return func(c *call) (any, error) {
		data, err := list(c)
		if err != nil || len(data) == 0 {
			return nil, cmp.Or(err, error(rest.Errorf(404, "%s %s cannot be found.", kind, c.URL.Path)))
		}
		data[0]["kind"] = kind
		return data[0], nil
	}
}

// excludes reports whether the path has a wildcard with another value.
func (c *call) excludes(wildcard string, value any) bool {
	v := c.PathValue(wildcard)
	return v != "" && v != fmt.Sprint(value)
}

// url returns the address of a path below the cluster.
func (c *call) url(path ...any) string {
	var s strings.Builder
	s.WriteString(endpoint.BaseURL(c.Request) + "/v3/clusters/" + url.PathEscape(c.id))
	for _, segment := range path {
		s.WriteString("/" + url.PathEscape(fmt.Sprint(segment)))
	}
	return s.String()
}

func (c *call) link(path ...any) object { return object{"related": c.url(path...)} }

// resource adds the common fields. The path alternates between collections and names.
func (c *call) resource(o object, path ...any) object {
	var crn strings.Builder
	crn.WriteString("crn:///kafka=" + c.id)
	for i, segment := range path {
		text := fmt.Sprint(segment)
		if i%2 == 0 {
			crn.WriteString("/" + strings.TrimSuffix(text, "s"))
		} else {
			crn.WriteString("=" + url.PathEscape(text))
		}
	}
	o["cluster_id"], o["metadata"] = c.id, object{"self": c.url(path...), "resource_name": crn.String()}
	return o
}
