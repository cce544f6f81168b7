package main

import (
	"slices"
	"strings"
	"testing"
)

// importRules says for each package of the module which others it may import, outside its tests. Imports go downward only. A
// name that ends in "..." stands for the package and everything below it. A package that is not listed takes the entry
// of the nearest directory above it that ends in "...".
var importRules = map[string][]string{
	"node/host":                   {},
	"node/host/mutant":            {},
	"node/host/mutant/mutanttest": {},
	"node/host/hosttest":          {"node/host"},
	"node/host/machine":           {"node/host", "node/host/keystore", "internal/system/oserror", "internal/system/osfile", "internal/system/ownership", "internal/storage/volume"},
	"node/host/keystore":          {},
	"internal/base/ordered":       {},
	"node/access":                 {"internal/base/ordered"},
	"internal/base/level":         {},
	"internal/base/legacytext":    {},
	"internal/base/sections":      {},
	"internal/base/crc":           {},
	"internal/base/tasks":         {"node/host", "internal/base/ordered"},
	"internal/storage/retrying":   {"internal/storage/bucketio", "node/host", "internal/base/tasks"},
	"node/quota":                  {"node/host", "internal/base/ordered"},

	"partition/batch":         {"node/host"},
	"partition/queue":         {},
	"partition/explain":       {},
	"partition/history":       {},
	"node/internal/scrub":     {"node/host", "partition"},
	"partition":               {"internal/storage/iosched", "node/host", "internal/base/ordered", "internal/base/tasks", "partition/batch", "partition/explain", "partition/queue", "partition/remote"},
	"partition/remote":        {"internal/storage/bucketio", "node/host", "internal/storage/retrying", "internal/base/tasks", "partition/batch"},
	"partition/partitiontest": {"partition..."},
	"wal":                     {"internal/storage/iosched", "node/host", "partition/batch"},

	"net/wire":    {"node/host", "partition/batch"},
	"net/server":  {"node/host", "net/wire"},
	"net/resolve": {"node/host"},
	"net/peer":    {"node/host", "net/resolve", "partition/batch"},
	"net/ports":   {},

	"node/catalog":          {"node/access", "node/host", "internal/base/ordered", "node/quota", "partition/batch", "net/wire"},
	"node/group...":         {"internal/api/httpmember", "internal/base/regexpcost", "node/group...", "node/topology", "node/host", "internal/base/ordered", "partition/batch", "net/wire"},
	"node/internal/txn":     {"node/host", "internal/base/ordered", "partition/batch", "net/wire"},
	"node/topology":         {"net/wire"},
	"node/internal/share":   {"node/host", "partition/queue", "net/wire"},
	"node/config":           {"internal/base/claimrule", "node/host", "net/wire"},
	"node/login":            {"internal/base/claimrule", "node/access", "node/catalog", "internal/base/ordered"},
	"node/internal/balance": {"node/catalog"},
	"node/schemas":          {"internal/base/ordered"},
	"node/aside":            {"node/host", "partition..."},
	"node/relay":            {"internal/storage/bucketio", "node/host", "internal/base/tasks", "wal"},
	"node/internal/zones":   {"node/catalog", "node/host", "internal/base/ordered", "internal/base/tasks"},
	// net/wire for the names of Kafka's errors
	"node/internal/holes":     {"partition"},
	"node/shard":              {"node/shard/internal/...", "node/internal/statememory", "node/internal/zones", "node/relay", "node/host", "node/catalog", "partition", "wal", "net/wire"},
	"node/datadir":            {"internal/storage/volume", "node/host", "internal/base/tasks", "node/shard", "node/catalog", "wal", "net/peer"},
	"node/internal/diskspace": {"node/datadir", "node/host", "node/shard", "node/catalog", "partition", "wal", "net/wire"},
	"node/offline":            {"node/aside", "node/datadir", "node/internal/recovery", "node/host", "node/shard", "node/catalog", "partition", "wal"},

	"node/internal/statememory": {"node/host"},

	// Pure decisions, without the host interface.
	"node/internal/recovery": {"node/aside", "internal/base/ordered", "node/shard", "node/catalog", "partition"},
	"node/voters":            {"internal/base/ordered", "node/shard", "node/catalog"},

	// The parts of a shard know nothing of it, or of Raft.
	"node/shard/internal/entry": {"partition", "partition/queue", "wal"},
	"node/shard/internal/hosted": {
		"node/shard/internal/entry", "node/internal/statememory", "node/internal/batchorder", "node/internal/holes", "node/aside",
		"node/host", "internal/base/ordered", "partition...", "wal", "net/wire",
	},

	// The harness for the tests of the store and its parts.
	"node/internal/storetest": {
		"node/store", "node/host", "internal/base/ordered", "node/shard", "node/catalog", "node/aside", "node/offline",
		"partition...", "wal", "net/peer", "net/wire", "sim",
	},

	// The parts of the store know nothing of it.
	"node/store/internal/background": {"node/host"},
	"node/store/internal/peercall":   {"node/store/internal/background", "node/host", "net/peer", "partition"},
	"node/store/internal/reassign":   {"node/store/internal/readindex", "node/store/internal/background", "node/store/internal/peercall", "node/host", "internal/base/tasks", "internal/base/ordered", "node/catalog", "node/internal/recovery", "node/shard", "partition...", "net/wire"},
	"node/store/internal/rescue":     {"node/store/internal/background", "node/store/internal/peercall", "node/store/internal/reassign", "node/host", "internal/base/ordered", "node/catalog", "node/internal/recovery", "node/shard", "partition", "net/wire"},
	"node/store/internal/readindex":  {"node/store/internal/background", "node/host", "node/shard", "net/wire"},
	"node/store/internal/diskhealth": {
		"node/store/internal/background", "node/store/internal/peercall", "node/store/internal/readindex",
		"node/host", "node/datadir", "internal/base/ordered", "node/shard", "node/catalog", "partition",
	},
	"node/store/internal/cleaning": {
		"node/store/internal/background", "node/store/internal/peercall", "node/store/internal/readindex",
		"node/host", "node/internal/diskspace", "internal/base/ordered", "node/shard", "node/catalog", "partition",
	},
	"node/store/internal/repair": {
		"node/store/internal/background", "node/store/internal/peercall", "node/store/internal/reassign",
		"node/host", "internal/base/tasks", "node/internal/diskspace", "node/internal/holes", "node/internal/scrub", "internal/base/ordered", "node/shard", "node/catalog",
		"node/aside", "node/datadir", "node/internal/recovery", "wal", "partition...", "net/wire", "internal/storage/iosched",
	},

	"node/store": {"node/store/internal/...", "internal/base/human", "node/internal/statememory", "node/internal/batchorder", "internal/storage/iosched", "node/internal/scrub", "node/internal/holes", "node/datadir", "node/internal/diskspace", "node/internal/recovery", "node/voters", "node/aside", "internal/api/adminapi", "internal/api/health", "node/internal/zones", "node/relay", "internal/storage/volume", "node/host", "internal/base/tasks", "internal/base/ordered", "node/shard", "node/catalog", "partition...", "wal", "net/peer", "net/wire"},
	// What runs the machines of coordinators knows none of them.
	"node/internal/coordinator": {"node/internal/statememory", "node/host", "node/catalog", "node/shard", "node/store", "partition...", "net/wire"},

	// The broker: core imports no feature, and a feature only the features that its constructor takes.
	"node/internal/holdgrant":    {"node/access", "node/catalog", "internal/base/ordered"},
	"node/internal/core":         feature("internal/base/driver", "internal/base/human", "node/internal/clientusage", "node/internal/holdgrant", "node/internal/statememory", "node/internal/batchorder", "node/datadir", "internal/storage/retrying", "node/internal/coordinator", "node/login", "node/internal/balance", "node/quota", "wal", "net..."),
	"node/internal/groups":       feature("node/internal/holdgrant", "node/internal/statememory", "node/internal/coordinator", "node/group...", "node/internal/share", "node/topology", "internal/base/human"),
	"node/internal/transactions": feature("node/internal/statememory", "node/internal/groups", "node/internal/coordinator", "node/group", "node/internal/txn"),
	"node/internal/admission":    feature(),
	"node/internal/records":      feature("node/internal/admission", "node/internal/clientusage", "node/internal/batchorder", "node/internal/routelimit", "node/internal/transactions", "node/internal/schemalog", "node/schemas", "node/internal/txn", "net/server"),
	"node/internal/shares":       feature("internal/api/httpmember", "node/internal/share", "net/server"),
	"node/internal/security":     feature("node/login", "node/quota", "net/server", "internal/base/human", "internal/base/rollout"),
	"node/internal/schemalog":    feature("internal/api/schemaaccess", "node/internal/checkbudget", "node/schemas", "node/internal/groups", "node/group"),
	"node/internal/reassignment": feature("node/internal/balance", "internal/base/human"),
	"node/internal/queues":       feature("node/internal/shares", "node/internal/deadletters", "node/internal/share"),
	"node/internal/activity":     feature("node/internal/groups", "node/internal/records", "node/internal/telemetry"),
	"node/internal/batchorder":   {"node/host", "internal/base/tasks", "partition..."},
	"node/internal/catalogtest":  feature(),
	"node/internal/clientusage":  {"internal/api/adminapi", "net/wire", "node/host"},
	"node/internal/imports":      feature(),
	"node/internal/buckets":      feature("internal/storage/bucketio", "node/aside", "node/internal/copyguard", "internal/storage/retrying"),
	"node/internal/copyguard":    {},
	"node/internal/checkbudget":  {"node/host"},
	"node/internal/routing":      feature("node/internal/buckets"),
	"node/internal/tiering":      feature("node/internal/buckets"),
	"node/internal/backup":       feature("internal/storage/bucketio", "node/internal/buckets", "node/internal/imports", "node/internal/tiering", "node/internal/transactions", "node/internal/schemalog", "node/schemas", "node/group"),
	"node/internal/mirror...":    feature("node/internal/imports", "node/internal/groups", "node/group", "node/group/sharegroup", "node/internal/share", "node/quota", "node/schemas", "node/internal/mirror/source", "node/internal/holdgrant", "internal/base/human"),
	"node/internal/tables":       feature("internal/api/schemaaccess", "node/internal/schemalog", "internal/storage/retrying", "node/internal/copyguard", "node/internal/tables/commit", "node/schemas", "net/peer", "internal/table/iceberg", "internal/table/tabledata", "internal/table/tablebackend"),
	"node/internal/zonetraffic":  feature("node/internal/routelimit"),
	"node/internal/routelimit":   feature(),
	"node/internal/holds":        feature("internal/base/human"),
	"node/internal/namespaces": feature("node/internal/holds", "node/internal/balance", "node/quota",
		"internal/base/human"),
	"node/aside/copyread":         {"internal/api/adminapi", "net/wire", "node/aside", "node/catalog", "node/host", "partition..."},
	"node/internal/recoveryadmin": feature("node/internal/buckets", "node/aside", "node/aside/copyread", "internal/base/human"),
	"node/internal/telemetry":     feature(),
	"node/internal/deadletters":   feature("node/internal/records"),
	"node/internal/clusteradmin":  feature("node/internal/holdgrant", "node/internal/groups", "node/internal/reassignment", "internal/base/human", "internal/base/release"),
	"node":                        feature("node/internal/...", "node/internal/balance", "node/group", "node/schemas", "net/peer"),

	"node/simtest":      {},
	"node/tablefeature": {"node/internal/tables"},

	// The commit protocol of tables knows no broker.
	"node/internal/tables/commit": {"node/internal/copyguard", "internal/table/iceberg...", "internal/table/tabledata", "node/host"},

	"linearizability": {},
	// The simulated world knows nothing of what runs in it but the host interface; what drives a node through it lies below.
	"sim":        {"node/host"},
	"sim/client": {"node/host", "net/wire", "partition/batch"},
	"sim/...":    {"internal/base/ordered", "internal/base/tasks", "internal/storage/bucketio", "internal/api/httpmember", "internal/api/adminapi", "internal/api/health", "internal/table/iceberg...", "internal/table/tablebackend", "internal/table/tabledata", "internal/backend/parquetfile", "node...", "net...", "partition...", "wal", "sim...", "linearizability"},
	// Chaos knows brokers as processes only.
	"chaos...": {"linearizability", "internal/system/ctxtime"},

	// The root package is named by the module.
	"millrace": {"internal/system/osfile", "internal/server/web", "internal/server/wiring", "net/wire", "node", "node/host", "node/host/machine"},
	"millracetest": {"millrace", "node", "node/host", "internal/testkit/faultrule", "internal/testkit/testcluster...",
		"internal/testkit/relay", "internal/testkit/simguest", "internal/testkit/verdict...", "internal/base/human"},

	// The drivers fill the slots of the packages that use them.
	"drivers/...": {
		"drivers/...", "internal/backend/...", "internal/client/clientconfig", "internal/format/registry",
		"internal/server/...", "node/tablefeature",
	},

	// Fault testing for users runs whole brokers, so it lies above the root package.
	"millracetest/schedule": {"millracetest"},
	"examples/...":          {},

	// The directories of internal, from the bottom. A package has an entry of its own only where that of its directory
	// would allow too much or too little. positions_test.go checks the indirect imports.
	"internal/base/...":    {"node/host"},
	"internal/storage/...": {"node/host"},
	"internal/api/...":     {"internal/api/...", "internal/base/human", "net/wire", "node/access", "node/catalog"},
	"internal/table/...":   {"internal/table/...", "node/host", "node/schemas"},
	"internal/system/...":  {"internal/system/..."},
	"internal/auth/...":    {"internal/system/...", "node/config", "node/host/keystore", "node/login"},
	"internal/backend/...": slices.Concat(belowBroker, []string{"internal/backend/...", "internal/system/...", "node/host"}),
	"internal/format/...": {
		"internal/api/schemaaccess", "internal/format/...", "internal/system/...", "internal/table/...", "net/wire", "node/access", "node/schemas",
		"internal/base/human", "internal/base/regexpcost",
	},
	"internal/client/...": {
		"internal/api/...", "internal/auth/...", "internal/base/...", "internal/client/...", "internal/format/...",
		"internal/system/...", "node/access", "node/catalog", "node/config", "node/host/keystore", "node/schemas",
		"partition/batch", "partition/explain",
	},
	// The root package imports server, and testkit imports the root package.
	"internal/server/...": aboveBroker(
		"internal/server/...", "net/resolve", "node/access", "node/quota", "node/schemas",
	),
	"internal/testkit/...": aboveBroker(
		"millrace", "internal/server/web/rest", "internal/server/wiring", "internal/testkit/...",
		"node/catalog", "node/login", "partition/batch",
	),

	// The group coordinator, a pure state machine, imports it.
	"internal/api/httpmember":   {},
	"internal/api/schemaaccess": {"node/access", "node/schemas"},
	// The simulator runs these two.
	"internal/backend/parquetfile": {"internal/table/iceberg", "internal/table/tabledata"},
	"internal/testkit/buckettest":  {"node/host", "internal/base/ordered"},
	// It alone opens a data directory without a broker.
	"internal/server/wiring": aboveBroker("internal/server/...", "net/resolve", "node/access", "node/datadir", "node/schemas"),
	// The console decides what to offer from its broker's own metadata, which node.Newest returns.
	"internal/server/web/console": aboveBroker(
		"internal/server/...", "node/access", "node/catalog", "node/quota", "node/schemas",
	),
	"internal/server/walplace": {"node/datadir", "node/host", "node/host/machine"},
	// Only tests import it.
	"internal/server/web/webtest": {"millrace", "net/ports", "node", "node/catalog", "node/host", "node/login"},

	"cmd/millrace...": {"millrace", "drivers/all", "node...", "net...", "partition...", "wal", "sim...", "linearizability", "chaos...", "cmd/internal...", "internal...", "cmd/millrace/internal..."},

	"cmd/dev/bench":  {"millrace", "drivers/all", "partition/batch", "partition/remote", "net/ports", "cmd/internal...", "internal/auth/authority", "internal/backend/objectstore", "node", "node/host", "node/host/machine", "internal/system/ctxtime"},
	"cmd/dev/tables": {"net/ports", "cmd/internal...", "internal/backend/objectstore/gcsmock"},
	"cmd/dev/oracle": {"net/wire", "net/ports", "partition/batch", "cmd/internal...", "internal/system/ctxtime"},
	"cmd/dev/compat": {"cmd/dev/compat/answers", "net/wire", "net/ports", "cmd/internal...", "internal/auth/authority", "internal/client/clientconfig", "internal/system/ctxtime", "internal/testkit/faultapi/faultwire"},
	// It changes the answers of a broker.
	"cmd/dev/compat/answers": {"net/wire"},
	"cmd/dev/avrooracle":     {"internal/format/schema...", "cmd/internal/install"},
	"cmd/dev/examples":       {"cmd/internal...", "internal/testkit/verdict"},
	"cmd/dev/doclists":       {"internal/api/health"},
	"cmd/dev/configpage":     {"node/config"},
	"cmd/dev/protocolpage":   {"node", "internal/base/level", "net/wire"},
	"cmd/internal/...":       {"cmd/internal...", "net/ports"},
	"cmd/...":                {"cmd/internal...", "net/ports", "internal/base/release", "internal/system/ctxtime"},
}

// aboveBroker lists what the directories of internal that run a broker may import, and more.
func aboveBroker(more ...string) []string {
	broker := []string{"net/wire", "node", "node/config", "node/host", "node/host/keystore", "node/host/machine"}
	return slices.Concat(belowBroker, besideBroker, broker, more)
}

// feature lists what every package of the broker may import, and more.
func feature(more ...string) []string {
	return append(more, "internal/api/adminapi", "internal/api/health", "node/internal/core", "node/access", "node/catalog", "node/config", "node/host", "internal/base/ordered", "node/internal/recovery", "node/relay", "node/shard", "node/store", "internal/base/tasks", "node/internal/zones", "partition...", "internal/base/address", "net/wire")
}

// everywhere lists packages without effects of their own: the names of planted bugs, the levels of a cluster, the sections of formats, checksums,
// the observation of disks, fixed sizes, limits on logging, the rule for topic names, and the comparison of histories.
var everywhere = []string{"node/host/mutant", "internal/base/legacytext", "internal/base/foreigntext", "internal/base/level", "internal/base/sections", "internal/base/crc", "internal/storage/diskwatch", "internal/base/limits", "internal/base/loglimit", "internal/base/topicname", "partition/history"}

// free of the rule above: nothing may import both worlds but these.
var bothWorlds = []string{"cmd/millrace"}

// modules says which packages may import a module of others, outside tests. Modules not listed are for tests only, and
// so is every module for packages not listed.
var modules = map[string][]string{
	"go.etcd.io/raft/v3":                         {"node/shard", "node/store", "node/store/internal/diskhealth", "wal", "net/peer", "sim", "sim/...", "internal/testkit/testcluster"},
	"google.golang.org/protobuf":                 {"node/shard", "wal", "net/peer", "node/internal/telemetry", "internal/format/schema/protobuf", "cmd/dev/compat"},
	"github.com/klauspost/compress":              {"partition...", "internal/table/iceberg/avromanifest", "internal/backend/parquetfile"},
	"github.com/pierrec/lz4/v4":                  {"partition..."},
	"github.com/prometheus/client_golang":        {"internal/server/web", "node/host/machine"},
	"github.com/pavlo-v-chernykh/keystore-go/v4": {"node/host/keystore"},
	"software.sslmate.com/src/go-pkcs12":         {"node/host/keystore"},
	"github.com/go-jose/go-jose/v4":              {"node/login", "internal/auth/openid/openidtest", "internal/backend/objectstore/gcsmock"},
	"github.com/coreos/go-oidc/v3":               {"internal/auth/openid", "internal/server/web/sso"},
	"golang.org/x/oauth2":                        {"internal/auth/openid", "internal/server/web/sso", "internal/client/clientconfig", "internal/backend/objectstore/gcsstore"},
	"cloud.google.com/go/compute/metadata":       {"internal/backend/objectstore/gcsstore"},
	"golang.org/x/crypto/x509roots/fallback":     {"cmd/dev/dist"},
	"golang.org/x/sys":                           {"node/host/machine", "internal/base/crc", "internal/system/dirorigin", "internal/system/oserror", "internal/system/osfile", "internal/testkit/wasmtest", "cmd..."},
	"golang.org/x/text":                          {"internal/system/textfile", "node/config"},
	"golang.org/x/term":                          {"cmd/millrace/internal/cli"},
	"github.com/magiconair/properties":           {"node/config"},
	"github.com/aymanbagabas/go-udiff":           {"internal/format/schema/schematext", "cmd/millrace/internal/schemacmd"},
	"github.com/cenkalti/backoff/v7":             {"internal/system/ctxtime"},
	"golang.org/x/tools":                         {"cmd/dev/hostcheck", "cmd/dev/crossvet"},
	"github.com/spf13/cobra":                     {"cmd..."},
	"github.com/spf13/pflag":                     {"cmd..."},
	"github.com/HdrHistogram/hdrhistogram-go":    {"cmd..."},
	// The public client: for the client's side of the command line and the tools around it, never in the broker.
	"github.com/twmb/franz-go":          {"millracetest", "internal/format/serde", "cmd...", "examples/go", "internal/testkit/verdict/harness", "chaos", "internal/backend/awsiam", "internal/client/...", "internal/server/web..."},
	"github.com/twmb/franz-go/pkg/kadm": {"cmd...", "internal/testkit/verdict/harness", "chaos", "internal/client/...", "internal/server/web..."},
	"github.com/twmb/franz-go/pkg/kmsg": {"cmd...", "internal/testkit/verdict/harness", "chaos", "internal/client/...", "internal/server/web..."},
	"pgregory.net/rapid":                {"millracetest/schedule"},
	"github.com/anishathalye/porcupine": {"linearizability"},

	"golang.org/x/sync":                        {"internal/format/schema", "internal/server/web/recordapi", "cmd/dev..."},
	"github.com/hanwen/go-fuse/v2":             {"cmd/internal/loopdisk"},
	"github.com/twmb/avro":                     {"internal/format/schema/avro", "cmd/dev/compat", "internal/table/iceberg/avromanifest"},
	"github.com/bufbuild/protocompile":         {"internal/format/schema/protobuf", "cmd/dev/compat"},
	"github.com/santhosh-tekuri/jsonschema/v6": {"internal/format/schema/jsonschema"},
	"github.com/dlclark/regexp2/v2":            {"internal/format/schema/jsonschema"},
	"github.com/twmb/franz-go/pkg/sr":          {"cmd/dev/compat", "cmd/dev/bench"},
	"go.yaml.in/yaml/v3":                       {"internal/client/apply", "cmd/dev/dashboards", "cmd/millrace/internal/simcmd"},
	"cel.dev/cel-go":                           {"internal/client/filter"},
	"github.com/tetratelabs/wazero":            {"internal/testkit/wasmtest..."},
	"github.com/parquet-go/parquet-go":         {"internal/backend/parquetfile"},

	"github.com/aws/aws-sdk-go-v2":            {"internal/backend/objectstore/s3store", "internal/backend/icebergrest/sigv4"},
	"github.com/aws/aws-sdk-go-v2/config":     {"internal/backend/objectstore/s3store", "internal/backend/awsiam", "internal/backend/icebergrest/sigv4"},
	"github.com/aws/aws-sdk-go-v2/service/s3": {"internal/backend/objectstore/s3store"},
	"github.com/aws/smithy-go":                {"internal/backend/objectstore/s3store", "internal/backend/awsiam"},

	"github.com/Azure/azure-sdk-for-go/sdk/azcore":         {"internal/backend/objectstore/azurestore"},
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity":     {"internal/backend/objectstore/azurestore"},
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob": {"internal/backend/objectstore/azurestore", "cmd/internal/azurite"},
}

// outOfTheBinary lists modules that the released binary must not hold, however they would come in. (Porcupine is in it:
// millrace sim checks histories.)
var outOfTheBinary = []string{"pgregory.net/rapid", "golang.org/x/tools", "github.com/hanwen/go-fuse/v2"}

func listModule(t *testing.T, args ...string) []*listed {
	t.Helper()
	list, err := goList("../../..", append([]string{"-e", "-deps"}, args...)...)
	if err != nil {
		t.Fatal(err)
	}
	return list
}

// TestImports fails on every import between packages, or of a module, that the design does not have.
func TestImports(t *testing.T) {
	list := listModule(t, "./...")
	moduleOf := map[string]string{}
	for _, p := range list {
		if p.Module != nil {
			moduleOf[p.ImportPath] = p.Module.Path
		}
	}
	own := strings.TrimSuffix(module, "/")
	for _, p := range list {
		if p.Standard || moduleOf[p.ImportPath] != own {
			continue
		}
		pkg, _ := relativePath(p.ImportPath)
		allowed, known := allowedFor(pkg)
		if !known {
			t.Errorf("%s is a new package: say in the table of this test what it may import", pkg)
		}
		for _, imp := range p.Imports {
			to, inside := relativePath(imp)
			switch {
			case inside && !matches(allowed, to) && !matches(everywhere, to):
				t.Errorf("%s must not import %s", pkg, to)
			case !inside && moduleOf[imp] != "" && !matches(modules[moduleOf[imp]], pkg):
				t.Errorf("%s must not import %s of module %s", pkg, imp, moduleOf[imp])
			}
		}
	}
}

// TestWorldsApart fails when a package reaches both the simulator and the machine, however indirectly.
func TestWorldsApart(t *testing.T) {
	for _, p := range listModule(t, "./...") {
		pkg, inside := relativePath(p.ImportPath)
		if !inside || matches(bothWorlds, pkg) {
			continue
		}
		machine := slices.Contains(p.Deps, module+"node/host/machine") || pkg == "node/host/machine"
		sim := pkg == "sim" || slices.ContainsFunc(p.Deps, func(d string) bool { return d == module+"sim" || strings.HasPrefix(d, module+"sim/") })
		if machine && sim {
			t.Errorf("%s reaches both the simulator and the machine", pkg)
		}
	}
}

// TestBinary fails when the released binary holds what only tests need.
func TestBinary(t *testing.T) {
	for _, p := range listModule(t, "./cmd/millrace") {
		if p.Module != nil && slices.Contains(outOfTheBinary, p.Module.Path) {
			t.Errorf("cmd/millrace holds %s", p.ImportPath)
		}
		if p.ImportPath == "testing" || p.ImportPath == module+"internal/backend/objectstore/gcsmock" {
			t.Errorf("cmd/millrace holds package %s", p.ImportPath)
		}
	}
}

// TestLightImport fails when package millracetest depends on a library that only a driver needs.
// go mod tidy also downloads what the tests of its dependencies import, so those must not need a cloud's SDK either.
func TestLightImport(t *testing.T) {
	clouds := []string{"github.com/aws/...", "github.com/Azure/...", "cloud.google.com/..."}
	heavy := append([]string{"github.com/parquet-go/...", "github.com/twmb/avro...", "cel.dev/...", "html/template",
		"text/template"}, clouds...)
	own := []string{"-test"}
	for _, p := range listModule(t, "./millracetest/...") {
		pkg, inside := relativePath(p.ImportPath)
		if !inside {
			continue
		}
		own = append(own, p.ImportPath)
		for _, imported := range p.Imports {
			if matches(heavy, imported) {
				t.Errorf("millracetest depends on %s through %s: want that only in a driver", imported, pkg)
			}
		}
	}
	for _, p := range listModule(t, own...) {
		pkg, inside := relativePath(p.ImportPath)
		if inside && slices.ContainsFunc(p.Imports, func(imported string) bool { return matches(clouds, imported) }) {
			t.Errorf("a test of a package that millracetest depends on needs %s: want it in another package", pkg)
		}
	}
}

// allowedFor returns the entry of importRules for a package.
func allowedFor(pkg string) ([]string, bool) {
	if allowed, ok := importRules[pkg]; ok {
		return allowed, true
	}
	for dir := pkg; dir != ""; {
		if allowed, ok := importRules[dir+"..."]; ok {
			return allowed, true
		}
		i := strings.LastIndexByte(dir, '/')
		if i < 0 {
			break
		}
		dir = dir[:i]
		if allowed, ok := importRules[dir+"/..."]; ok {
			return allowed, true
		}
	}
	return nil, false
}

// matches reports whether the list names the package, by itself or by a "..." above it.
func matches(list []string, pkg string) bool {
	for _, l := range list {
		dir, below := strings.CutSuffix(l, "...")
		if pkg == l || (below && (pkg == dir || strings.HasPrefix(pkg, strings.TrimSuffix(dir, "/")+"/"))) {
			return true
		}
	}
	return false
}

func TestMatches(t *testing.T) {
	for _, c := range []struct {
		list []string
		pkg  string
		want bool
	}{
		{[]string{"node"}, "node", true},
		{[]string{"node"}, "node/shard", false},
		{[]string{"node..."}, "node", true},
		{[]string{"node..."}, "node/shard", true},
		{[]string{"node..."}, "nodes", false},
	} {
		if got := matches(c.list, c.pkg); got != c.want {
			t.Errorf("matches(%v, %q) = %v", c.list, c.pkg, got)
		}
	}
}
