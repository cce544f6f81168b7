package config

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"strings"
)

// Broker configs of the object stores.
const (
	RemoteURL      = "remote.storage.url"
	RemoteReadOnly = "remote.storage.read.only"
	RemoteGrace    = "remote.delete.grace.ms"
)

const remoteSystem = "remote.log.storage.system.enable"

var remoteKeys = []Key{
	{Name: RemoteURL, Kind: String, Removes: Never, Null: true, Fixed: true, unlisted: true,
		Doc: "Object store for tiered storage and backups: s3://BUCKET/PREFIX, optionally with ?region=...&endpoint=..., " +
			"gs://BUCKET/PREFIX, az://CONTAINER/PREFIX?account=ACCOUNT or file:///DIRECTORY. All brokers must name the same one."},
	{Name: RemoteReadOnly, Kind: Boolean, Removes: Never, Default: "false", Fixed: true, unlisted: true,
		Doc: "Whether the broker never writes to its object stores, as in a restore drill. Records of tiered topics then stay on local disks."},
	{Name: RemoteGrace, Kind: Long, Removes: IfLowered, Default: "86400000", unlisted: true, check: atLeast(0),
		Doc: "Time for which objects stay in the bucket after they have expired, or after their topic or backup was deleted. For this time after a start, nothing older is deleted from the bucket or from tables."},
	{Name: remoteSystem, Kind: Boolean, Removes: Never, Null: true, Fixed: true, unlisted: true,
		Doc: "Not needed: remote.storage.url turns tiered storage on. If it is set, it must agree with that."},
	{Name: "remote.cache.bytes", Kind: Long, Removes: Never, Default: "268435456", Fixed: true, unlisted: true, check: atLeast(1024),
		Doc: "Memory for records that consumers read from the object store. Under a memory limit, the default is at most a sixteenth of it."},
	{Name: "remote.fetch.max.wait.ms", Kind: Int, Removes: Never, Default: "500", unlisted: true, check: atLeast(1),
		Doc: "Time for which an otherwise empty fetch waits for a download, even if the client asks for less. The download continues for the next fetch."},
	{Name: "remote.list.offsets.request.timeout.ms", Kind: Long, Removes: Never, Default: "30000", unlisted: true, check: atLeast(1),
		Doc: "Time for which a look-up by timestamp waits for the object store, unless the request has a timeout."},
	{Name: "remote.log.manager.copy.max.bytes.per.second", Kind: Long, Removes: Never, Default: maxLong, unlisted: true, check: atLeast(1),
		Doc: "Limit on a broker's uploads, including backups."},
	{Name: "remote.log.manager.fetch.max.bytes.per.second", Kind: Long, Removes: Never, Default: maxLong, unlisted: true, check: atLeast(1),
		Doc: "Limit on a broker's downloads. The verification of uploads does not count."},
	{Name: "remote.log.manager.task.interval.ms", Kind: Long, Removes: Never, Default: "1000", Fixed: true, unlisted: true, check: atLeast(1),
		Doc: "Interval of the checks for segments to upload, and of local retention."},
	{Name: "remote.sweep.interval.ms", Kind: Long, Removes: Never, Default: "86400000", Fixed: true, unlisted: true, check: atLeast(1),
		Doc: "Interval at which the bucket is listed, to report orphaned objects and to find missing ones."},
	{Name: "remote.upload.max.wait.ms", Kind: Long, Removes: Never, Default: "3600000", unlisted: true, check: atLeast(1),
		Doc: "Age at which the active segment of a tiered topic is rolled, so that quiet partitions are uploaded too."},
}

// Tiering is a topic's effective configuration of tiered storage. -1 means no limit, or for the lags no check.
type Tiering struct {
	Enabled, CopyDisabled, DeleteOnDisable bool
	LocalMs, LocalBytes                    int64
	LagMs, LagBytes                        int64
}

func tieringOf(text func(string) string, number func(string) int64) Tiering {
	t := Tiering{Enabled: text("remote.storage.enable") == "true", DeleteOnDisable: text("remote.log.delete.on.disable") == "true"}
	if !t.Enabled {
		return t
	}
	resolve := func(unit string) (local, lag int64) {
		if local = number("local.retention." + unit); local == -2 {
			local = max(number("retention."+unit), -1)
		}
		if lag = number("remote.copy.lag." + unit); lag == -1 {
			lag = local
		}
		return local, lag
	}
	t.CopyDisabled = text("remote.log.copy.disable") == "true"
	t.LocalMs, t.LagMs = resolve("ms")
	t.LocalBytes, t.LagBytes = resolve("bytes")
	return t
}

// refusal is a message of Kafka's, which its tools and tests match.
type refusal string

func (r refusal) Error() string { return string(r) }

// checkTiering validates a topic's configs of tiered storage by Kafka's rules.
func (l Layers) checkTiering(overrides Values) error {
	if enabled, _ := overrides.Get("remote.storage.enable"); enabled != "true" {
		return nil
	}
	t := l.Topic(overrides)
	switch {
	case l.String(RemoteURL) == "":
		return refusal("Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage.")
	case t.Compact:
		return refusal("Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list.")
	}
	check := func(unit string, total, local, lag int64) error {
		name, shown := "local.retention."+unit, fmt.Sprint(local)
		switch {
		case total >= 0 && local == -1:
			return &Invalid{Name: name, Value: shown,
				Why: fmt.Sprintf("Value must not be -1 as retention.%s value is set as %d.", unit, total)}
		case total >= 0 && local > total:
			return &Invalid{Name: name, Value: shown,
				Why: fmt.Sprintf("Value must not be more than retention.%s property value: %d", unit, total)}
		case local >= 0 && lag > local:
			return &Invalid{Name: "remote.copy.lag." + unit, Value: fmt.Sprint(lag),
				Why: fmt.Sprintf("Value must not exceed %s (effective value: %d)", name, local)}
		case t.Tiering.CopyDisabled && local != max(total, -1):
			return fmt.Errorf("with remote.log.copy.disable=true nothing more is uploaded, so %s must be -2 or equal to retention.%s", name, unit)
		}
		return nil
	}
	return cmp.Or(check("bytes", t.RetentionBytes, t.Tiering.LocalBytes, t.Tiering.LagBytes), check("ms", t.RetentionMs, t.Tiering.LocalMs, t.Tiering.LagMs))
}

// CheckTopicChange is CheckTopic for a topic that had other overrides before.
func (l Layers) CheckTopicChange(before, after Values) error {
	if is := l.Topic(after).Tiering; l.Topic(before).Tiering.Enabled && !is.Enabled && !is.DeleteOnDisable {
		return refusal("It is invalid to disable remote storage without deleting remote data. " +
			"Set remote.log.copy.disable=true to keep it readable, or add remote.log.delete.on.disable=true to delete it.")
	}
	return l.CheckTopic(after)
}

// remoteConflicts is the part of Conflicts that concerns tiered storage.
func (l Layers) remoteConflicts() []string {
	switch on := l.String(RemoteURL) != ""; {
	case !on && l.String(BackupURL) == "" && l.Int(BackupInterval) > 0:
		return []string{BackupInterval + " needs " + RemoteURL + " or " + BackupURL}
	case overlap(l.String(RemoteURL), l.String(BackupURL)):
		return []string{BackupURL + " overlaps " + RemoteURL + ": use another bucket or prefix, or leave it out to keep backups with the tiered records"}
	case !l.Set(remoteSystem) || l.Bool(remoteSystem) == on:
		return nil
	case on:
		return []string{remoteSystem + "=false contradicts " + RemoteURL + ": remove one of them"}
	}
	return []string{remoteSystem + "=true needs " + RemoteURL + ", which replaces Kafka's storage plugins: without it, all data would stay on local disks"}
}

// windowsURL matches a file URL with a drive letter. Neither the case nor the kind of slash in its path matters.
var windowsURL = regexp.MustCompile(`^file:///?([A-Za-z]:[/\\].*)`)

// publicAzure matches the endpoints of Azure's public cloud, where an account's name alone identifies it.
var publicAzure = regexp.MustCompile(`(?i)\.(core\.windows|storage\.azure)\.net(:\d+)?$`)

// overlap reports whether one of two object store URLs is the other, or a prefix inside it.
func overlap(a, b string) bool {
	place := func(address string) string {
		path, query, _ := strings.Cut(strings.TrimSpace(address), "?")
		parameters, _ := url.ParseQuery(query) // the driver reports an invalid one
		endpoint := strings.TrimRight(parameters.Get("endpoint"), "/")
		if rest, ok := strings.CutPrefix(path, "gs://"); ok { // an endpoint has the same buckets for s3:// and gs://
			endpoint, path = cmp.Or(endpoint, "https://storage.googleapis.com"), "s3://"+rest
		}
		if strings.HasPrefix(path, "az://") && publicAzure.MatchString(endpoint) {
			endpoint = ""
		}
		if m := windowsURL.FindStringSubmatch(path); m != nil {
			path = "file:///" + strings.ToLower(strings.ReplaceAll(m[1], `\`, "/"))
		}
		return endpoint + " " + parameters.Get("account") + " " + strings.TrimRight(path, "/") + "/"
	}
	return a != "" && b != "" && (strings.HasPrefix(place(a), place(b)) || strings.HasPrefix(place(b), place(a)))
}
