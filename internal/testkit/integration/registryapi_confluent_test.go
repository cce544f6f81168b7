package integration_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/server/web/webtest"
)

// runAsConfluent runs a script as one of Confluent's newer clients. A single quote stands for a quote within a schema.
func (f *fixture) runAsConfluent(t *testing.T, script string) {
	t.Helper()
	f.header = http.Header{"Confluent-Accept-Unknown-Properties": {"true"}}
	script = strings.NewReplacer(
		"$price", `{'type':'record','name':'Price','fields':[{'name':'cents','type':'int'}]}`,
		"$refs", `"references":[{"name":"Price","subject":"price","version":1}]`,
		"$proto", `"schemaType":"PROTOBUF","schema":"syntax='proto3';`, "$json", `"schemaType":"JSON","schema":`,
		"$entry", "repeated MEntry m=1; message MEntry {option map_entry=true; string key=1; string value=2;}",
	).Replace(script)
	f.run(t, strings.ReplaceAll(script, "'", `\"`))
}

func TestIdentity(t *testing.T) {
	newFixture().runAsConfluent(t, `
		POST /subjects/e/versions {$proto message E {$entry message A {}}"} => 200 "id":1
		POST /subjects/e/versions {$proto message E {map<string,string> m=1; message A {}}"} => 200 "id":2
		POST /subjects/e/versions?normalize=true {$proto message E {$entry message A {}}"} => 200 "id":2
		PUT /config/e {"normalize":true} => 200
		POST /subjects/e/versions {$proto message E {$entry message A {}}"} => 200 "id":1
		POST /subjects/price/versions {"schema":"$price"} => 200 "id":3
		POST /subjects/order/versions {"schema":"['null','Price']",$refs} => 200 "id":4
		POST /subjects/order {"schema":"['null',$price]"} => 200 "version":1,"id":4
		POST /subjects/order/versions?normalize=true {"schema":"['null',$price]"} => 200 "version":1,"id":4
		POST /subjects/order {"schema":"[$price,'null']"} => 404 40403
		POST /subjects/f/versions {$proto message E {message A {} map<string,string> m=1;}"} => 200 "id":5
		DELETE /subjects/order => 200
		GET /subjects/price/versions/1/referencedby => 200 []
		GET /subjects/price/versions/1/referencedby?deleted=true => 200 [4]
		DELETE /subjects/price/versions/1 => 200
		DELETE /subjects/price/versions/1?permanent=true => 422 42206`)
}

func TestExactContextComesFirst(t *testing.T) {
	newFixture().runAsConfluent(t, `
		POST /subjects/a-value/versions {$int} => 200 "id":1
		POST /subjects/:.x:b-value/versions {$long} => 200 "id":1
		POST /subjects/:.y:c-shop.Order/versions {$string} => 200 "id":1
		GET /schemas/ids/1?subject=b-value => 200 "subject":":.x:b-value","version":1
		GET /schemas/ids/1?subject=c-value => 200 $string
		GET /schemas/ids/1?subject=d-value => 200 $int
		GET /subjects/b-value/versions/1 => 200 $long
		GET /subjects?subjectPrefix= => 200 ["a-value"]
		GET /contexts/.x/contexts => 200 [".",".x",".y"]
		GET /contexts?contextPrefix=.y => 200 [".y"]`)
}

func TestSettingsAreHonouredOrRefused(t *testing.T) {
	newFixture().runAsConfluent(t, `
		POST /subjects/j/versions {$json"{'properties':{'a':{}}}"} => 200
		POST /subjects/j/versions {$json"{'properties':{'b':{'type':'string'}}}"} => 409 40901
		PUT /config/j {"compatibilityPolicy":"lenient","alias":"","validateFields":true} => 200
		POST /subjects/j/versions {$json"{'properties':{'b':{'type':'string'}}}"} => 200
		POST /subjects/j/versions {$json"{'properties':{'b':{'type':'number'}}}"} => 409 oldSchemaVersion: 2
		POST /subjects/j/versions {"metadata":{"properties":{"confluent:reserved":"b"}}} => 409 reserves
		PUT /config/j {"validateFields":null} => 200 {"compatibilityPolicy":"LENIENT"}
		POST /compatibility/subjects/j/versions?verbose=true {"schema":"{"} => 200 Invalid schema
		POST /subjects/m/versions {$int,"metadata":{"properties":{"k":"v"}}} => 200
		POST /subjects/m/versions {$int,"version":-1} => 200 {"confluent:version":"2","k":"v"}
		POST /subjects/m/versions {$int,"version":-1} => 200 "version":2
		GET /config/j => 200 {"compatibilityPolicy":"LENIENT"}
		PUT /config/j {"normalise":true} => 422 not supported
		GET /schemas/ids/1?findTags=PII => 422 not supported
		POST /subjects/a/versions {$int,"schemaTagsToAdd":[{}]} => 422 not supported
		POST /subjects/a/versions {$int,"ruleSet":{"migrationRules":[{"name":"r","type":"CEL","mode":"READ"}]}} => 422 42210
		POST /subjects/a/versions {$int,"version":1} => 200 "confluent:version":"1"
		POST /subjects/a/versions {$int,"version":1} => 422 42201
		POST /subjects/a/versions {$int,"version":-1} => 200 "version":1
		PUT /config/:.__GLOBAL: {"compatibility":"NONE","validateNewSchemas":false} => 200
		POST /subjects/:.x:a/versions {"schema":"{'type':'fixed','name':'a-b','size':1}"} => 200
		POST /subjects/a/versions {$string} => 200 "confluent:version":"2"
		PUT /config/a {"compatibility":"FULL_TRANSITIVE"} => 200
		POST /compatibility/subjects/a/versions/latest {$string} => 200 true
		POST /compatibility/subjects/a/versions {$string} => 200 false
		PUT /config/other {"alias":"a"} => 200
		GET /schemas?subjectPrefix=oth&aliases=true => 200 "aliases":["other"]
		DELETE /subjects/a/versions/1 => 200
		GET /subjects/a/versions?deletedAsNegative=true => 200 [-1,2]
		PUT /mode/:.__GLOBAL: {"mode":"READONLY"} => 200
		PUT /mode/:.x:a {"mode":"READWRITE"} => 200
		DELETE /mode/:.x:?recursive=true => 200
		POST /subjects/:.x:a/versions {$int} => 422 42205
		PUT /mode/:.__GLOBAL: {"mode":null} => 200
		POST /subjects/:.x:a/versions {$int} => 200`)
}

func TestSubjectPermissions(t *testing.T) {
	f := newFixture()
	f.runAsConfluent(t, `
		POST /subjects/price/versions {"schema":"$price"} => 200
		POST /subjects/:.secret:a/versions {$int} => 200
		POST /subjects/:.x:orders-value/versions {$int} => 200`)
	f.granted = []string{"WRITE orders", "DESCRIBE orders", "ALTER subject:orders-value"}
	f.runAsConfluent(t, `
		POST /subjects/orders-value/versions {$int,$refs} => 403
		POST /compatibility/subjects/orders-value/versions {$int,$refs} => 403
		GET /schemas/ids/1 => 403
		GET /contexts => 200 [".",".x"]
		POST /subjects/:.x:orders-value/versions {$int} => 200
		POST /subjects/orders-types.proto/versions {$int} => 403
		PUT /mode/orders-value {"mode":"READWRITE"} => 200
		PUT /mode/orders-value {"mode":"IMPORT"} => 403`)
	f.granted = append(f.granted, "DESCRIBE subject:price")
	f.runAsConfluent(t, "POST /subjects/orders-value/versions {$int,$refs} => 200\nGET /schemas/ids/1 => 200")
}

func TestSubjectACLsOnABroker(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	shop := c.User("shop")
	denial := kadm.NewACLs().Deny("User:shop").Topics("subject:secret").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpAll)
	if _, err := c.Kadm().CreateACLs(t.Context(), denial); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"*", "subject:money.proto"} {
		c.Allow("shop", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, name)
	}
	for subject, status := range map[string]int{"orders-value": 200, "money.proto": 200, "other.proto": 403, "secret-value": 403} {
		shop.Do("POST", "/subjects/"+subject+"/versions", `{"schema":"\"int\""}`, "Content-Type", "application/json").Want(status)
	}
	shop.Get("/schemas/ids/1").Want(200)
	c.User("other").Get("/schemas/ids/1").Want(403)
}

func TestTopicACLsKeepTheirMeaning(t *testing.T) {
	f := newFixture()
	f.run(t, `POST /subjects/orders-shop.Theirs/versions {$int} => 200`)
	f.granted = []string{"WRITE orders", "DESCRIBE orders"}
	f.run(t, `
		POST /contexts/.x/subjects/orders-value/versions {$int} => 200
		DELETE /contexts/.x/subjects/orders-value => 200
		GET /subjects/orders-shop.Theirs/versions/1 => 200
		POST /subjects/orders-shop.Theirs/versions {$long} => 403 subject:orders-shop.Theirs
		POST /subjects/orders-shop.Theirs/versions {$string} => 403
		POST /subjects/orders-shop.Theirs/versions {"version":-1} => 403
		DELETE /subjects/orders-shop.Theirs => 403
		POST /subjects/orders-shop.Placed/versions {$long} => 200 {"id":2}
		POST /subjects/orders-shop.Placed/versions {$long} => 200 {"id":2}
		POST /subjects/:.x:orders-shop.Placed/versions {$long} => 403`)
}

func TestImportDoesNotGiveADeletedIDToAnotherSchema(t *testing.T) {
	f := newFixture()
	f.run(t, `POST /subjects/a/versions {$int} => 200
		POST /subjects/a/versions {$long} => 200`)
	for i := range 40 { // more than the NOOP record lists
		f.run(t, fmt.Sprintf(`POST /subjects/a/versions {$long,"metadata":{"properties":{"n":"%d"}}} => 200`, i))
	}
	f.run(t, `DELETE /subjects/a => 200
		DELETE /subjects/a/versions/1?permanent=true => 200
		DELETE /subjects/a?permanent=true => 200
		PUT /mode {"mode":"IMPORT"} => 200`)
	f.compact()
	f.run(t, `
		POST /subjects/b/versions {$string,"id":1} => 422 permanently deleted
		POST /subjects/b/versions {$string,"id":2} => 422 permanently deleted
		POST /subjects/:.x:b/versions {$string,"id":1} => 200
		POST /subjects/b/versions {$int,"id":1} => 200
		POST /subjects/b/versions?reuseDeletedId=true {$string,"id":2} => 200`)
}

func TestLookupWithDeclaredMapEntries(t *testing.T) {
	f := newFixture()
	f.runAsConfluent(t, `POST /subjects/old/versions {$proto message E {map<string,string> m=1; message A {}}"} => 200`)
	for i := range f.log { // release 0.1.0 has written no timestamps
		f.log[i].Value = regexp.MustCompile(`,"ts":\d+`).ReplaceAll(f.log[i].Value, nil)
	}
	f.compact()
	f.runAsConfluent(t, `
		POST /subjects/old {$proto message E {$entry message A {}}"} => 200 "id":1
		POST /subjects/old {$proto message E {$entry message B {}}"} => 404 40403
		GET /schemas/ids/1 => 200 "mixedIndexes":true
		POST /subjects/new/versions {$proto message F {map<string,string> m=1; message A {}}"} => 200 "id":2
		POST /subjects/new {$proto message F {$entry message A {}}"} => 404 40403
		PUT /config/new {"normalize":true} => 200
		POST /subjects/new {$proto message F {$entry message A {}}"} => 200 "id":2`)
	f.compact()
	f.runAsConfluent(t, `GET /schemas/ids/2 => 200 "mixedIndexes":true`)
}

func TestReferencesCountTowardsTheSizeOfASchema(t *testing.T) {
	f := newFixture()
	var references []string
	for _, name := range []string{"A", "B", "C"} {
		f.runAsConfluent(t, fmt.Sprintf(`POST /subjects/%s/versions {"schema":"{'type':'fixed','name':'%[1]s','size':1,'x':[%s0]}"} => 200`,
			name, strings.Repeat("0,", 340_000)))
		references = append(references, fmt.Sprintf(`{"name":%q,"subject":%[1]q,"version":1}`, name))
	}
	f.run(t, `POST /subjects/all/versions {$int,"references":[`+strings.Join(references, ",")+`]} => 422 42209`)
}

func TestStatedVersionSelectsThatVersion(t *testing.T) {
	stating := func(n int) string {
		return fmt.Sprintf(`{$int,"metadata":{"properties":{"confluent:version":"%d"}}}`, n)
	}
	newFixture().runAsConfluent(t, `
		POST /subjects/a/versions {$int} => 200 "id":1
		POST /subjects/a/versions `+stating(1)+` => 200 "version":1,"id":1
		POST /subjects/a/versions `+stating(2)+` => 200 "version":2,"id":2
		POST /subjects/a/versions `+stating(3)+` => 200 "version":3,"id":3
		POST /subjects/a/versions `+stating(2)+` => 200 "version":2,"id":2
		POST /subjects/a `+stating(1)+` => 200 "version":1,"id":1
		POST /subjects/a `+stating(9)+` => 404 40403
		POST /subjects/b/versions `+stating(1)+` => 200 "version":1
		POST /subjects/b {$int} => 200 "version":1`)
}

func TestIDIsDeletedOnlyWithoutALiveVersion(t *testing.T) {
	f := newFixture()
	f.runAsConfluent(t, `
		POST /subjects/a/versions {$int} => 200 "id":1
		DELETE /subjects/a => 200
		GET /schemas/ids/1 => 200 "deleted":true
		POST /subjects/a/versions {$int} => 200 "version":2,"id":1
		GET /schemas/ids/1 => 200 "deleted":false
		GET /schemas/ids/1?subject=other => 200 "subject":"a","version":2
		POST /subjects/b/versions {$int} => 200 "id":1
		DELETE /subjects/a => 200
		GET /schemas/ids/1 => 200 "deleted":false
		GET /schemas/ids/1?subject=a => 200 "deleted":true`)
}

func TestPermanentDeletionOfLatestMeansTheLiveVersion(t *testing.T) {
	newFixture().runAsConfluent(t, `
		POST /subjects/a/versions {$int} => 200
		POST /subjects/a/versions {$long} => 200
		DELETE /subjects/a/versions/2 => 200
		DELETE /subjects/a/versions/latest?permanent=true => 404 40407
		GET /subjects/a/versions?deleted=true => 200 [1,2]
		DELETE /subjects/a/versions/latest => 200 1
		DELETE /subjects/a/versions/latest?permanent=true => 200 2`)
}

func TestNormalizedLookupFindsConfluentsOrderOfEnumValues(t *testing.T) {
	enum := func(values string) string {
		return "{$proto message M {} enum E {option allow_alias=true; " + values + `}"}`
	}
	own, sorted := enum("UNSET=0; NONE=0; STARTED=1; RUNNING=1;"), enum("NONE=0; UNSET=0; RUNNING=1; STARTED=1;")
	newFixture().runAsConfluent(t, `
		POST /subjects/moved/versions `+sorted+` => 200 "id":1
		POST /subjects/moved?normalize=true `+own+` => 200 "id":1
		POST /subjects/moved/versions?normalize=true `+own+` => 200 "id":1
		POST /subjects/moved `+own+` => 404 40403
		POST /subjects/moved?normalize=true `+enum("UNSET=0; NONE=0; STARTED=1; RUNNING=2;")+` => 404 40403
		POST /subjects/both/versions `+enum("UNSET=0; STARTED=1; NONE=0; RUNNING=1;")+` => 200 "id":2
		POST /subjects/both/versions `+sorted+` => 200 "version":2,"id":1
		POST /subjects/both?normalize=true `+own+` => 200 "version":1,"id":2
		POST /subjects/both?normalize=true `+sorted+` => 200 "version":2,"id":1`)
}

func TestNormalizedLookupFindsConfluentsExtensionsInOptions(t *testing.T) {
	with := func(option string) string {
		return `{"schemaType":"PROTOBUF","schema":"package p; import 'google/protobuf/descriptor.proto'; message M {` + option + `}` +
			` message R {extensions 1 to 9;} extend R {optional int32 c=1;} extend google.protobuf.MessageOptions {optional R r=50001;}"}`
	}
	own, stored := with("option (r).(c)=1;"), with("option (p.r)={c:1};")
	newFixture().runAsConfluent(t, `
		POST /subjects/a/versions `+stored+` => 200 "id":1
		POST /subjects/a?normalize=true `+own+` => 200 "id":1
		POST /subjects/a/versions `+own+` => 200 "id":2
		POST /subjects/a?normalize=true `+own+` => 200 "id":2
		POST /subjects/a?normalize=true `+stored+` => 200 "id":1
		POST /subjects/b/versions `+with("option (p.r)={p.c:1};")+` => 200 "id":2
		POST /subjects/b?normalize=true `+own+` => 200 "id":2`)
}
