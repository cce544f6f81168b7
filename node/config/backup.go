package config

// Broker configs of backups.
const (
	BackupURL       = "backup.storage.url"
	BackupKeyFile   = "backup.key.file"
	BackupInterval  = "backup.interval.ms"
	BackupMaxAge    = "backup.max.age.ms"
	BackupKeepCount = "backup.keep.count"
	BackupKeepAge   = "backup.keep.ms"
	BackupVerify    = "backup.verify.enable"
)

// RetentionPaused is the topic config with which a restore keeps retention from deleting what it has restored.
const RetentionPaused = "millrace.retention.paused"

var backupKeys = []Key{
	{Name: BackupURL, Kind: String, Removes: Never, Null: true, Fixed: true, unlisted: true,
		Doc: "Object store for backups alone, written like remote.storage.url. Backups there copy the tiered records too, so they need no other bucket."},
	{Name: BackupKeyFile, Kind: String, Removes: Never, Null: true, Fixed: true, unlisted: true,
		Doc: "File with the key for scheduled backups, and for commands without --key-file. It is read at the start."},
	{Name: BackupInterval, Kind: Long, Removes: Never, Default: "0", unlisted: true, check: atLeast(0),
		Doc: "Interval at which the controller makes a backup; 0 means never."},
	{Name: BackupMaxAge, Kind: Long, Removes: Never, Default: "0", unlisted: true, check: atLeast(0),
		Doc: "Age of the last complete backup at which the cluster counts as unhealthy. 0 means twice backup.interval.ms, or no limit without a schedule."},
	{Name: BackupKeepCount, Kind: Int, Removes: IfChanged, Default: "7", unlisted: true, check: atLeast(1),
		Doc: "Number of complete backups that are kept, whatever their age."},
	{Name: BackupKeepAge, Kind: Long, Removes: IfChanged, Default: "86400000", unlisted: true, check: atLeast(0),
		Doc: "Age up to which all backups are kept, whatever their number."},
	{Name: BackupVerify, Kind: Boolean, Removes: Never, Default: "true", unlisted: true,
		Doc: "Whether a backup downloads and verifies the objects that it reuses. Otherwise it only checks that they exist."},
}
