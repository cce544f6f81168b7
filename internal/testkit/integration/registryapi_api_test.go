package integration_test

import (
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"millrace/internal/format/registry"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/registryapi"
	"millrace/internal/server/web/webtest"
	"millrace/node/access"
	"millrace/node/schemas"
)

// fixture is the API on a log in memory, and its only user.
type fixture struct {
	endpoint.User
	registry.Store
	mux     http.ServeMux
	image   *schemas.Image
	log     []schemas.Record
	down    error
	granted []string // nil grants everything
	audit   []string
	header  http.Header
}

func newFixture() *fixture { return newFixtureWith(registry.Options{}) }

func newFixtureWith(o registry.Options) *fixture {
	f := &fixture{image: &schemas.Image{}}
	for _, route := range registryapi.New(nil, registry.OnStore(func() registry.Store { return f }, o)).Routes {
		f.mux.HandleFunc(route.Pattern, func(w http.ResponseWriter, r *http.Request) { route.Handler(w, r, f) })
	}
	return f
}

func (f *fixture) Local() *schemas.Image                        { return f.image }
func (f *fixture) Latest(time.Duration) (*schemas.Image, error) { return f.image, f.down }

func (f *fixture) Change(_ time.Duration, decide func(*schemas.Image) ([]schemas.Record, error)) (*schemas.Image, error) {
	if f.down != nil {
		return f.image, f.down
	}
	records, err := decide(f.image)
	for _, r := range records {
		f.image, f.log = f.image.Apply(int64(len(f.log)), r), append(f.log, r)
	}
	return f.image, err
}

// compact rebuilds the image from the records that compaction keeps.
func (f *fixture) compact() {
	f.image = &schemas.Image{}
	for i, r := range f.log {
		sameKey := func(later schemas.Record) bool { return string(later.Key) == string(r.Key) }
		if r.Value != nil && !slices.ContainsFunc(f.log[i+1:], sameKey) {
			f.image = f.image.Apply(int64(i), r)
		}
	}
}

func (f *fixture) Allowed(to access.Operation, _ access.Resource, name string) bool {
	return f.granted == nil || slices.Contains(f.granted, to.String()+" "+name)
}

func (f *fixture) Denied(access.Operation, access.Resource, string) bool { return false }

func (f *fixture) Authorize(to access.Operation, on access.Resource, name string) bool {
	return f.Allowed(to, on, name)
}

func (f *fixture) AuditChange(_ access.Operation, _ access.Resource, _, change string) {
	f.audit = append(f.audit, change)
}

// run sends the requests of a script. A line is "METHOD PATH [BODY] => STATUS PART-OF-THE-RESPONSE".
func (f *fixture) run(t *testing.T, script string) (last *httptest.ResponseRecorder) {
	t.Helper()
	script = strings.NewReplacer("$int", `"schema":"\"int\""`, "$long", `"schema":"\"long\""`, "$string", `"schema":"\"string\""`).Replace(script)
	for line := range strings.Lines(strings.TrimSpace(script)) {
		request, want, _ := strings.Cut(strings.TrimSpace(line), " => ")
		parts := append(strings.SplitN(request, " ", 3), "")
		last = httptest.NewRecorder()
		r := httptest.NewRequest(parts[0], parts[1], strings.NewReader(parts[2]))
		maps.Copy(r.Header, f.header)
		f.mux.ServeHTTP(last, r)
		if status, text, _ := strings.Cut(want, " "); strconv.Itoa(last.Code) != status || !strings.Contains(last.Body.String(), text) {
			t.Errorf("%s: got %d %s, want %s", request, last.Code, last.Body, want)
		}
	}
	return last
}

func TestVersionsAndDeletion(t *testing.T) {
	newFixture().run(t, `
		POST /compatibility/subjects/a%2Fb/versions/latest {$int} => 200 {"is_compatible":true}
		POST /subjects/a%2Fb/versions?normalize=False {$int,"metadata":null,"other":1} => 200 {"id":1}
		POST /subjects/a%2Fb/versions {$string} => 409 TYPE_MISMATCH
		POST /subjects/a%2Fb/versions {$long} => 200 {"id":2}
		POST /subjects/a%2Fb {$int} => 200 {"subject":"a/b","version":1,"id":1,$int}
		POST /subjects/a%2Fb {$string} => 404 40403
		GET /subjects/a%2Fb/versions?offset=1&limit=5 => 200 [2]
		DELETE /subjects/a%2Fb?permanent=true => 404 40405
		DELETE /subjects/a%2Fb => 200 [1,2]
		GET /schemas/ids/2?fetchMaxId=true => 200 {$long,"maxId":2}
		GET /subjects?deletedOnly=true => 200 ["a/b"]
		DELETE /subjects/a%2Fb?permanent=true => 200 [1,2]
		GET /schemas/ids/2 => 404 40403
		POST /subjects/c/versions {$string} => 200 {"id":3}
		POST /subjects/c/versions {"schema":"{"} => 422 42201`)
}

func TestOrderOfSubjects(t *testing.T) {
	newFixture().run(t, `
		POST /subjects/b/versions {$int} => 200 {"id":1}
		POST /subjects/a/versions {$int} => 200 {"id":1}
		POST /subjects/b/versions {$long} => 200 {"id":2}
		GET /subjects => 200 ["b","a"]
		GET /subjects?limit=5 => 200 ["a","b"]
		DELETE /subjects/b/versions/1 => 200 1
		GET /subjects?deleted=true => 200 ["b","a"]`)
}

func TestImportedSchemaWithInvalidNameCanEvolve(t *testing.T) {
	const record = `"schema":"{\"type\":\"record\",\"name\":\"R\",\"fields\":[{\"name\":\"a-b\",\"type\":\"int\"}`
	newFixture().run(t, strings.ReplaceAll(`
		PUT /mode/old {"mode":"IMPORT"} => 200 IMPORT
		POST /subjects/old/versions {$record]}","id":1} => 200 {"id":1}
		DELETE /mode/old => 200 IMPORT
		POST /subjects/old/versions {$record,{\"name\":\"c\",\"type\":\"int\"}]}"} => 409 Incompatible
		POST /subjects/old/versions {$record,{\"name\":\"c\",\"type\":\"int\",\"default\":0}]}"} => 200 {"id":2}
		POST /subjects/new/versions {$int} => 200 {"id":3}
		POST /subjects/new/versions {$record]}"} => 422 not a valid Avro name`, "$record", record))
}

func TestContextsModesAndReferences(t *testing.T) {
	newFixture().run(t, `
		POST /contexts/.x/subjects/a/versions {$int,"id":7} => 422 42205
		PUT /contexts/.x/mode {"mode":"IMPORT"} => 200 IMPORT
		POST /subjects/:.x:a/versions {$int,"id":7,"version":3} => 200 {"id":7}
		POST /subjects/:.x:b/versions {$long,"id":7} => 422 42205
		GET /schemas/ids/7 => 404 40403
		GET /schemas/ids/7/versions?subject=:.x: => 200 [{"subject":":.x:a","version":3}]
		DELETE /contexts/.x => 422 42211
		POST /subjects/f/versions {"schema":"{\"type\":\"fixed\",\"name\":\"F\",\"size\":1}"} => 200 {"id":1}
		POST /subjects/u/versions {"schema":"[\"F\"]","references":[{"name":"F","subject":"f","version":-1}]} => 200 {"id":2}
		GET /subjects/f/versions/1/referencedby => 200 [2]
		DELETE /subjects/f => 422 42206
		PUT /config/g {"compatibility":"FULL","compatibilityGroup":"major"} => 200 "compatibility":"FULL"
		POST /subjects/g/versions {$int,"metadata":{"properties":{"major":"1"}}} => 200 {"id":3}
		POST /subjects/g/versions {$string} => 409 Incompatible
		POST /subjects/g/versions {$string,"metadata":{"properties":{"major":"2"}}} => 200 {"id":4}
		GET /subjects/g/metadata?key=major&value=1 => 200 "id":3
		PUT /mode {"mode":"READONLY"} => 200 READONLY
		POST /subjects/g/versions {$string} => 200 {"id":4}
		DELETE /subjects/g => 422 42205`)
}

func TestRegistryPermissions(t *testing.T) {
	f := newFixture()
	f.run(t, `POST /subjects/secret-value/versions {$int} => 200`)
	f.granted, f.audit = []string{"WRITE orders", "DESCRIBE orders"}, nil
	f.run(t, `
		POST /subjects/orders-value/versions {$long} => 200
		GET /subjects => 200 ["orders-value"]
		GET /schemas/ids/1 => 403 40301
		GET /schemas/ids/2 => 200 $long
		GET /schemas/ids/1/subjects => 200 []
		GET /subjects/secret-value/versions/1 => 403 40301
		POST /subjects/com.example.Order/versions {$long} => 403 40301
		PUT /config/orders-value {"compatibility":"NONE"} => 403 40301
		DELETE /subjects/orders-value?permanent=true => 403 40301`)
	if want := []string{`register version 1 of subject "orders-value" with schema id 2`}; !slices.Equal(f.audit, want) {
		t.Errorf("audit log %q, want %q", f.audit, want)
	}
}

func TestReferencesOfATopicAreReadable(t *testing.T) {
	f := newFixture()
	f.run(t, `
		POST /subjects/inner/versions {$int} => 200
		POST /subjects/inner/versions {$long} => 200
		POST /subjects/outer/versions {$int,"references":[{"name":"inner","subject":"inner","version":1}]} => 200
		POST /subjects/orders-value/versions {$int,"references":[{"name":"outer","subject":"outer","version":1}]} => 200`)
	f.granted = []string{"DESCRIBE orders"}
	f.run(t, `
		GET /subjects/outer/versions/1 => 200
		GET /subjects/inner/versions/1 => 200
		GET /subjects/inner/versions/2 => 403 40301
		GET /subjects/inner/versions/3 => 403 40301
		GET /subjects/outer/versions/latest => 403 40301`)
	f.granted = []string{"DESCRIBE payments"}
	f.run(t, `GET /subjects/inner/versions/1 => 403 40301`)
}

func TestReadsContinueWithoutALeader(t *testing.T) {
	f := newFixture()
	f.run(t, `POST /subjects/a/versions {$int} => 200`)
	f.down = errors.New("no leader")
	last := f.run(t, `
		POST /subjects/a/versions {$long} => 500 no leader
		POST /subjects/a/versions {$int} => 200 {"id":1}
		GET /subjects => 200 ["a"]`)
	if got := last.Header().Get("Millrace-Stale"); got != "true" {
		t.Errorf("Millrace-Stale is %q, want true", got)
	}
}

func TestOnABroker(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	post := func(path, body string) webtest.Response {
		return c.Admin().Do("POST", path, body, "Content-Type", "application/json")
	}
	post("/subjects/a%2Fb/versions", `{"schema":"\"int\""}`).Want(200, `{"id":1}`)
	c.Admin().Get("/subjects/a%2Fb/versions/latest").Want(200, `"id":1`)
	c.Admin().Get("/v1/metadata/id").Want(200, "kafka-cluster")
	c.Admin().Get("/associations/resources/-/orders?resourceType=topic&associationType=value").Want(404)
	c.Admin().Get("/millrace/schemas/check").
		Want(200, `{"schemas":1,"problems":[],"subjectsWithoutTopic":[{"subject":"a/b","referenced":false}]}`)
	post("/millrace/schemas/repair", "").Want(200, `{"highestId":0,"tombstones":0}`)
	post("/millrace/schemas/repair?highestId=500", "").Want(200, `{"highestId":500,"tombstones":0}`)
	post("/subjects/c/versions", `{"schema":"\"long\""}`).Want(200, `{"id":501}`)
	post("/millrace/schemas/repair?highestId=500", "").Want(200, `{"highestId":501,"tombstones":0}`)
}
