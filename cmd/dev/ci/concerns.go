//go:build unix

package main

import (
	"slices"
	"strings"
)

// concern says which changes select a section under --since. matchesAny defines the patterns.
type concern struct {
	// files match any changed file.
	files []string
	// code matches the files that programs are built from, and so no test, test data or page. A change to a package in
	// cmd/internal also matches as each directory in cmd/dev that imports it.
	code []string
	// builtFrom matches when code changed in the package in this directory, or in one that it depends on.
	builtFrom string
}

var (
	simulator = concern{builtFrom: "sim/trial", code: []string{"cmd/millrace/internal/simcmd/"}}
	store     = []string{
		"node/store/", "node/datadir/", "node/diskspace/", "node/offline/", "node/recovery/", "node/voters/",
	}
	storage  = slices.Concat(store, []string{"wal/", "partition/", "node/shard/", "node/host/machine/"})
	protocol = []string{"net/wire/", "net/server/", "node/group/", "node/txn/", "node/share/", "node/coordinator/", "node/internal/records/",
		"node/internal/groups/", "node/internal/transactions/", "node/internal/shares/", "node/internal/admin/", "node/internal/security/"}
	systemCode = []string{"node/host/machine/", "internal/osfile/", "internal/oserror/", "internal/objectstore/directory"}
	tableCode  = []string{"node/internal/tables/", "internal/iceberg/", "internal/tabledata/", "internal/tablebackend/", "internal/web/icebergapi/"}

	realClients = concern{files: []string{".ci/tools/compat/", ".ci/tools/go.", ".ci/serializers/", ".ci/openapi/",
		"docs/clients.md", "docs/coming-from-kafka.md", "docs/deploy/nginx.conf"},
		code: slices.Concat(protocol, []string{"cmd/dev/compat/", "internal/registry/", "internal/web/registryapi/", "internal/web/restproxy/",
			"internal/web/openapi/"})}
)

// concerns has an entry for every section that --since can select. The paths name the code that a section exists to check, not
// all code that it runs: nearly every section starts a whole broker.
var concerns = map[string]concern{
	"lint":       {files: []string{"*.go", "*mutants.diff", ".ci/tools/go.", ".ci/packages/go."}},
	"lint-tools": {files: []string{".ci/tools/*.go", ".ci/tools/go."}},
	"generated":  {code: []string{"cmd/dev/wiregen/", "net/wire/", "cmd/internal/kafka/"}},
	"docs":       {files: []string{"*.md", "docs/images/", ".ci/site/"}},
	"scripts":    {files: []string{"*.py", "*.java", "*.js", "*.mjs", ".ci/lint-scripts", ".ci/eslint/", ".ci/tools/console/package"}},

	"seeds":         simulator,
	"more-seeds":    simulator,
	"beyond":        simulator,
	"large":         {code: []string{"node/balance/", "node/catalog/", "node/topology/", "net/peer/"}},
	"long-tests":    {files: []string{"node/store/", "sim/trial/"}, code: storage},
	"mutants":       {files: []string{"*mutants.diff", "*mutants_test.go", "wal/mutant_test.go"}, code: []string{"sim/", "node/host/mutant/", "cmd/internal/plant/"}},
	"mutants-shard": {files: []string{"node/shard/"}},
	"mutants-store": {files: store},
	"mutants-node":  {files: []string{"node/*mutants.diff", "node/*mutants_test.go"}},

	"readme":  {files: []string{"README.md", "docs/tour.md", ".gitignore", "cmd/millrace/readme_test.go"}},
	"package": {files: []string{"cmd/internal/buildflags/"}, code: []string{"internal/release/", "cmd/millrace/version.go"}},
	"dist": {files: []string{".ci/packages/", "docs/deploy/millrace.service", "docs/deploy/README.md"},
		code: []string{"cmd/dev/dist/", "cmd/millrace/manual.go"}},
	"dist-darwin":  {code: []string{"cmd/dev/dist/archive.go"}},
	"dist-windows": {code: []string{"cmd/dev/dist/archive.go"}},
	"importing":    {files: []string{".ci/importing", ".ci/outside/", "api/*.txt"}},
	"race":         {code: []string{"node/host/", "net/peer/", "net/server/", "millracetest/", "internal/testcluster/", "internal/objectstore/"}},
	"race-clients": {code: []string{"chaos/", "internal/testcluster/", "internal/verdict/harness/", "internal/web/restproxy/", "internal/web/recordapi/"}},
	"race-cli":     {files: []string{"cmd/millrace/planted_race"}, code: []string{"cmd/internal/children/"}},

	"portable": {files: []string{".ci/portable", "*_other.go", "*_unix.go", "*_linux.go", "*_windows.go", "cmd/dev/laptop/"}, code: systemCode},
	"wine":     {files: []string{".ci/wine", "*_windows.go", "*_windows_test.go", "cmd/dev/laptop/"}, code: systemCode},

	"alerts": {files: []string{"docs/alerts.yml", "cmd/millrace/alerts_test.go", "cmd/millrace/testdata/alerts_test.yml",
		"docs/kafka-rules.yml", "cmd/dev/dashboards/testdata/"}},
	"chart": {files: []string{".ci/chart/", "docs/deploy/helm/", "docs/deploy/kubernetes/", "docs/apply.md", "docs/object-stores.md"}},
	"containers": {files: []string{"cmd/dev/containers/", "docs/deploy/Dockerfile", "docs/deploy/compose.yaml", "docs/deploy/containers.md", "docs/tour.md"},
		code: []string{"cmd/millrace/internal/kafkaimage/", "cmd/dev/dist/image.go"}},
	"kubernetes": {files: []string{".ci/chart/", "docs/deploy/helm/", "docs/deploy/kubernetes"}, code: []string{"cmd/millrace/internal/podcmd/"}},

	"console":  {files: []string{".ci/tools/console/"}, code: []string{"internal/web/console/", "internal/web/sso/", "internal/openid/", "internal/browse/"}},
	"fixtures": {files: []string{"fixtures/", ".ci/fixtures", ".ci/tools/cluster/", "docs/testing.md"}, code: []string{"millracetest/"}},
	"examples": {files: []string{"examples/java/", "examples/python/"},
		code: []string{"examples/", "cmd/dev/examples/", "chaos/", "internal/verdict/", "cmd/millrace/internal/chaoscmd/"}},
	"durability": {files: []string{".ci/full-disk", ".ci/on-ext4"}, code: slices.Concat(storage, []string{"cmd/dev/durability/", "net/server/"})},
	"power-cuts": {code: slices.Concat(storage, []string{"cmd/dev/powercut/"})},
	"upgrade":    {code: []string{"cmd/dev/upgrade/", "node/level/", "node/sections/", "node/catalog/", "net/peer/"}},
	"oracle": {files: []string{"cmd/millrace/internal/applycmd/kafka_test.go", "partition/batch/oracle_test.go"},
		code: slices.Concat(protocol, []string{"cmd/dev/oracle/", "node/config/", "partition/batch/", "internal/apply/"})},
	"compat":           realClients,
	"compat-systems":   realClients,
	"compat-scenarios": realClients,
	"answers":          {code: []string{"cmd/dev/compat/answers"}},
	"avro-oracle":      {code: []string{"cmd/dev/avrooracle/", "internal/schema/avro/"}},
	"clients":          {files: []string{".ci/tools/sarama/", ".ci/tools/go."}, code: []string{"cmd/dev/demo/"}},
	"tables":           {files: []string{"docs/tables.md"}, code: slices.Concat(tableCode, []string{"cmd/dev/tables/"})},

	"fuzz":      {files: []string{".ci/fuzz"}},
	"chaos":     {code: []string{"chaos/", "cmd/millrace/internal/chaoscmd/"}},
	"seaweedfs": {code: []string{"cmd/internal/s3server/"}},
	"stores":    {files: []string{".ci/stores", "internal/objectstore/contract_test.go"}},
	"spark":     {files: []string{"cmd/internal/icebergtools/spark/"}},
	"debezium":  {files: []string{"cmd/dev/tables/checks/debezium.py", "cmd/dev/tables/checks/postgres.py", "cmd/dev/tables/checks/connect.py", "cmd/internal/icebergtools/debezium/"}},
	"databases": {files: []string{"docs/database-to-lake.md", "cmd/dev/tables/checks/databases.py", "cmd/dev/tables/checks/columns.py",
		"cmd/dev/tables/checks/mariadb.py", "cmd/dev/tables/checks/identities.py", "cmd/dev/tables/checks/page.py",
		"cmd/dev/tables/checks/recipe.py"}},
	"clouds": {files: []string{"cmd/dev/tables/clouds.go", "cmd/dev/tables/checks/clouds.py", "cmd/internal/azurite/", "cmd/internal/icebergtools/clouds/"},
		code: []string{"internal/objectstore/azure", "internal/objectstore/gcs", "internal/objectstore/location.go", "internal/admin/table_storage.go"}},
	"kafka-versions": {files: []string{"cmd/dev/compat/commands", "cmd/dev/compat/migration"},
		code: []string{"cmd/internal/kafka/", "internal/admin/config_list.go", "internal/admin/mirror_check.go", "internal/apply/"}},
	"kubernetes-all":  {files: []string{".ci/chart/procedures.py"}},
	"registry-oracle": {code: []string{"cmd/dev/registryoracle/"}},
	"dashboards":      {files: []string{"docs/kafka-rules.yml"}, code: []string{"cmd/dev/dashboards/"}},
	"flows":           {code: []string{"cmd/dev/bench/flows", "net/peer/append_streams.go"}},
	"regression":      {code: []string{"cmd/dev/bench/regression"}},
	"two-replicas":    {code: []string{"node/shard/takeover", "node/store/grants"}},
	"rack-loss":       {code: []string{"cmd/dev/bench/rack"}},
	"zones":           {code: []string{"cmd/dev/bench/zones", "node/relay/", "node/internal/routing/", "node/internal/routelimit/"}},
	"soak":            {files: []string{"cmd/dev/soak/"}},
}

// pages are the files outside of packages that the section quick checks, together with the tests that name them.
var pages = []string{"*.md", "docs/images/", "docs/workers/", "docs/grafana.json", "api/", ".github/"}

// matchesAny reports whether a path matches one of the patterns. A "*" stands for any text, slashes included; without one, a
// pattern matches every path that begins with it.
func matchesAny(patterns []string, path string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		prefix, suffix, _ := strings.Cut(pattern, "*")
		rest, found := strings.CutPrefix(path, prefix)
		return found && strings.HasSuffix(rest, suffix)
	})
}

// broadSections check so much of the tree that a change without a rule selects them, whatever the turn.
var broadSections = []string{"race", "race-clients", "long-tests", "mutants", "compat", "compat-systems", "compat-scenarios"}
