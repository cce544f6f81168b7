package config

// The broker configs of automatic replacement.
const (
	AutoReplace            = "broker.auto.replace.enable"
	AutoReplaceDelay       = "broker.auto.replace.delay.ms"
	AutoReplaceMountPoints = "broker.auto.replace.mount.points"
)

var replacementKeys = []Key{
	{Name: AutoReplace, Kind: Boolean, Removes: Never, Default: "false", Fixed: true, unlisted: true,
		Doc: "Whether this broker, if it starts on an empty volume, has its old data directory declared lost once that is safe, and rejoins. It needs Linux, the cluster id, a node id, and peers or a broker to join."},
	{Name: AutoReplaceDelay, Kind: Int, Removes: Never, Default: "300000", Fixed: true, unlisted: true, check: atLeast(1000),
		Doc: "Time for which the old data directory must have been unreachable before an automatic replacement; at least broker.session.timeout.ms. It starts again when the active controller changes."},
	{Name: AutoReplaceMountPoints, Kind: List, Removes: Never, Default: "", Fixed: true, unlisted: true,
		Doc: "Absolute paths at which volumes must be mounted before an automatic replacement. The data directory and wal.dir must each be on one of these volumes, or be a mount point."},
}
