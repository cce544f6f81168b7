package registryapi

import (
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/release"
	"millrace/internal/format/registry"
	"millrace/internal/server/web/endpoint"
)

// handler returns the value of the response's JSON.
type handler func(c *call) (any, error)

type route struct {
	pattern string
	handle  handler
}

// New returns the routes of the registry.
func New(_ endpoint.Server, r *registry.Service) endpoint.Group {
	g := endpoint.Group{Name: "registry", Refuse: refuseRequest}
	add := func(pattern string, h handler) {
		g.Routes = append(g.Routes, endpoint.Route{Pattern: pattern, Handler: serve(r, h)})
	}
	for _, route := range contextRoutes() {
		add(route.pattern, route.handle)
		add(strings.Replace(route.pattern, " /", " /contexts/{context}/", 1), route.handle)
	}
	add("GET /contexts", listContexts)
	add("GET /contexts/{context}/contexts", listContexts)
	add("DELETE /contexts/{context}", deleteContext)
	add("GET /millrace/schemas/check", inspect)
	add("POST /millrace/schemas/repair", repair)
	add("POST /millrace/schemas/reserve", reserveIDs)
	add("POST /millrace/schemas/dry-run/version", checkImport)
	add("POST /millrace/schemas/dry-run/config", checkConfig)
	return g
}

// contextRoutes are also served below a context, which clients make a part of the registry's URL.
func contextRoutes() []route {
	const version = "/subjects/{subject}/versions/{version}"
	return []route{
		{"GET /schemas", listSchemas},
		{"GET /schemas/types", func(*call) (any, error) { return []string{"JSON", "PROTOBUF", "AVRO"}, nil }},
		{"GET /schemas/ids/{id}", getByID},
		{"GET /schemas/ids/{id}/schema", getTextByID},
		{"GET /schemas/ids/{id}/subjects", listSubjectsOfID},
		{"GET /schemas/ids/{id}/versions", listVersionsOfID},
		{"GET /schemas/guids/{guid}", getByGUID},
		{"GET /schemas/guids/{guid}/ids", listIDsOfGUID},

		{"GET /subjects", listSubjects},
		{"POST /subjects/{subject}", lookUp},
		{"DELETE /subjects/{subject}", deleteSubject},
		{"GET /subjects/{subject}/metadata", getByMetadata},
		{"GET /subjects/{subject}/versions", listVersions},
		{"POST /subjects/{subject}/versions", register},
		{"GET " + version, getVersion},
		{"DELETE " + version, deleteVersion},
		{"GET " + version + "/schema", getVersionText},
		{"GET " + version + "/referencedby", listReferrers},
		{"POST /compatibility/subjects/{subject}/versions", checkCompatibility},
		{"POST /compatibility" + version, checkCompatibility},

		{"GET /config", getConfig}, {"GET /config/{subject}", getConfig},
		{"PUT /config", putConfig}, {"PUT /config/{subject}", putConfig},
		{"DELETE /config", deleteConfig}, {"DELETE /config/{subject}", deleteConfig},
		{"GET /mode", getMode}, {"GET /mode/{subject}", getMode},
		{"PUT /mode", putMode}, {"PUT /mode/{subject}", putMode},
		{"DELETE /mode", deleteMode}, {"DELETE /mode/{subject}", deleteMode},

		// Serializers ask for associations first, and use the topic's name only after a 404.
		{"GET /associations/{rest...}", func(*call) (any, error) { return nil, plainError(http.StatusNotFound) }},
		{"GET /v1/metadata/id", getClusterID},
		{"GET /v1/metadata/version", getVersionOfServer},
	}
}

func getClusterID(c *call) (any, error) {
	client, err := c.user.Kafka()
	if err != nil {
		return nil, err
	}
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{}
	metadata, err := request.RequestWith(c.ctx, client)
	if err != nil {
		return nil, err
	}
	clusters := object{"kafka-cluster": metadata.ClusterID, "schema-registry-cluster": "schema-registry"}
	return object{"id": metadata.ClusterID, "scope": object{"path": []string{}, "clusters": clusters}}, nil
}

func getVersionOfServer(*call) (any, error) { return object{"version": release.Version}, nil }
