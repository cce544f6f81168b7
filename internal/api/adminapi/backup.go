package adminapi

import (
	"cmp"
	"errors"
	"fmt"
	"time"
)

// The calls for backups. Any broker serves them for the whole cluster.
const (
	CallBackupCreate  Call[BackupRequest, BackupReport]        = "backup.create"
	CallBackupList    Call[BackupListRequest, BackupReport]    = "backup.list"
	CallBackupVerify  Call[BackupVerifyRequest, BackupReport]  = "backup.verify"
	CallBackupCancel  Call[BackupCancelRequest, BackupReport]  = "backup.cancel"
	CallBackupDelete  Call[BackupDeleteRequest, BackupReport]  = "backup.delete"
	CallBackupPreview Call[BackupPreviewRequest, BackupReport] = "backup.preview"
	CallBackupRestore Call[RestoreRequest, BackupReport]       = "backup.restore"
)

// BackupRequest starts a backup, or joins the running one.
type BackupRequest struct {
	Job
	// Key is an AES-256 key for the cluster's users and settings. It is not stored.
	Key []byte `json:"key,omitempty"`
	// Quick lists the objects that the bucket already has, instead of reading them.
	Quick bool `json:"quick,omitempty"`
}

// Change describes the request for the audit log.
func (BackupRequest) Change() string { return "back up the cluster" }

// BackupListRequest lists the backups in the cluster's buckets.
type BackupListRequest struct{ Job }

// Change is empty, since the request only reads.
func (BackupListRequest) Change() string { return "" }

// BackupVerifyRequest reads one backup, or with the number 0 all that are listed. The response has their states.
type BackupVerifyRequest struct {
	Job
	Number int32 `json:"number,omitempty"`
	// Key and Quick are as in BackupRequest.
	Key   []byte `json:"key,omitempty"`
	Quick bool   `json:"quick,omitempty"`
}

// Change is empty, since the request only reads the bucket.
func (BackupVerifyRequest) Change() string { return "" }

// BackupCancelRequest ends the running or interrupted backup, and discards its uploads.
type BackupCancelRequest struct{ Job }

// Change describes the request for the audit log.
func (BackupCancelRequest) Change() string { return "cancel the running backup" }

// BackupDeleteRequest deletes a backup after the grace period.
type BackupDeleteRequest struct {
	Job
	Number int32 `json:"number"`
	// Force deletes it even if no complete backup is left.
	Force bool `json:"force,omitempty"`
}

// Change describes the request for the audit log.
func (q BackupDeleteRequest) Change() string { return fmt.Sprint("delete backup ", q.Number) }

// BackupPreviewRequest asks which records the deletion of a backup would remove from the bucket's backups. It is a call of
// its own, because an older broker would ignore a field of BackupDeleteRequest, and delete.
type BackupPreviewRequest struct {
	Job
	Number int32 `json:"number"`
}

// Change is empty, since the request only reads.
func (BackupPreviewRequest) Change() string { return "" }

// RestoreRequest starts or continues a restore.
type RestoreRequest struct {
	Job
	// DryRun reads and verifies what a restore would load, and changes nothing.
	DryRun bool `json:"dryRun,omitempty"`
	// Key is that of the BackupRequest.
	Key []byte `json:"key,omitempty"`
	// Backup is the number of the backup. 0 means the last one, with what tiered topics have uploaded since.
	Backup int32 `json:"backup,omitempty"`
	// Newer adds those uploads also to a backup that is chosen by its number.
	Newer bool `json:"newer,omitempty"`
	// Expired also restores the tiered records below the backup's start that are still in the bucket.
	Expired bool `json:"expired,omitempty"`
	// AcceptUnknownHistory adds uploads although nothing shows that they continue the backup.
	AcceptUnknownHistory bool `json:"acceptUnknownHistory,omitempty"`
	// ReadOnly downloads all records, and leaves the buckets to their owner.
	ReadOnly bool `json:"readOnly,omitempty"`
	// Topic restores only that topic, into a cluster that need not be empty. As gives it another name.
	Topic string `json:"topic,omitempty"`
	As    string `json:"as,omitempty"`
	// AcceptLoss goes on although records are missing.
	AcceptLoss bool `json:"acceptLoss,omitempty"`
	// PartialTransactions keeps the commits that are newer than the backup, although other partitions may lack them.
	PartialTransactions bool `json:"partialTransactions,omitempty"`
	// Quick does not read the tiered records that stay in the bucket.
	Quick bool `json:"quick,omitempty"`
}

// AddsNewer reports whether the restore uses tiered extents that its backup does not name.
func (q RestoreRequest) AddsNewer() bool { return q.Backup == 0 || q.Newer }

// Validate rejects options that contradict each other.
func (q RestoreRequest) Validate() error {
	switch {
	case q.Backup < 0:
		return errors.New("--backup must be the number of a backup")
	case q.As != "" && q.Topic == "":
		return errors.New("--as needs --topic")
	case q.PartialTransactions && !q.AddsNewer():
		return errors.New("--partial-transactions concerns records after the last backup, which --backup leaves out without --newer")
	case (q.Expired || q.AcceptUnknownHistory) && !q.AddsNewer():
		return errors.New("--expired and --accept-unproven-uploads concern records outside the backup, which --backup leaves out without --newer")
	}
	return q.Job.Validate()
}

// Change describes the request for the audit log.
func (q RestoreRequest) Change() string {
	switch {
	case q.DryRun:
		return ""
	case q.Topic != "":
		return fmt.Sprintf("restore the topic %.249q as %.249q", q.Topic, cmp.Or(q.As, q.Topic))
	}
	return "restore the cluster from its bucket"
}

// BackupState says whether a backup can be restored.
type BackupState string

// The states of a backup.
const (
	BackupRunning BackupState = "running"
	// BackupInterrupted is continued by the next backup.
	BackupInterrupted BackupState = "interrupted"
	// BackupComplete had everything when it was made, and no check has found a fault since.
	BackupComplete BackupState = "complete"
	// BackupPartial could not save every partition, or every transaction whole.
	BackupPartial BackupState = "partial"
	// BackupDamaged has missing or corrupt objects.
	BackupDamaged BackupState = "damaged"
)

// BackupInfo describes a backup in a bucket.
type BackupInfo struct {
	Number  int32       `json:"number"`
	State   BackupState `json:"state"`
	URL     string      `json:"url"`
	Cluster string      `json:"cluster,omitempty"`
	Time    time.Time   `json:"time,omitzero"`
	Topics  int         `json:"topics"`
	// Bytes is the size of the records that it names. Backups share most of them.
	Bytes     int64 `json:"bytes"`
	Encrypted bool  `json:"encrypted"`
	// Inherited means that the cluster has no record of the backup, and so never prunes it.
	Inherited bool     `json:"inherited"`
	Problems  []string `json:"problems,omitempty"`
}

// BackupReport is the response to all calls for backups.
type BackupReport struct {
	Outcome
	// Running says that only Done of Total partitions are finished.
	Running bool   `json:"running,omitempty"`
	Done    int64  `json:"done,omitempty"`
	Total   int64  `json:"total,omitempty"`
	URL     string `json:"url,omitempty"`
	// Cluster has made the backup with this Number, which has everything that was acknowledged before Time. A restore that finds
	// only tiered topics has no Time.
	Cluster string        `json:"cluster,omitempty"`
	Number  int32         `json:"number"`
	Time    time.Time     `json:"time,omitzero"`
	Topics  []BackupTopic `json:"topics"`
	// RepairRegistry means that restored records may have schema ids that the restored registry lacks.
	RepairRegistry bool `json:"repairRegistry,omitempty"`
	// SkippedSchemaIDs is the id above which the restored registry continues.
	SkippedSchemaIDs int32 `json:"skippedSchemaIds,omitempty"`
	// Newer means that a restore has looked for tiered records outside its backup.
	Newer bool `json:"newer,omitempty"`
	// UploadsOnly means that the backup lacks the one topic that is restored, so all its records are tiered uploads.
	UploadsOnly bool `json:"uploadsOnly,omitempty"`
	// LeftOut names what the bucket has and a restore does not use, besides BackupPartition.LeftOut.
	LeftOut []string `json:"leftOut,omitempty"`
	// SoleCopies are the records of a backup to delete that no other backup is known to have.
	SoleCopies []BackupRange `json:"soleCopies,omitempty"`
	// Joined means that another request had begun the backup.
	Joined bool `json:"joined,omitempty"`
	// Quick means that some objects were only listed, and ReadOnly that a restore has left the buckets as they were.
	Quick    bool `json:"quick,omitempty"`
	ReadOnly bool `json:"readOnly,omitempty"`
	// Backups are those that were listed or verified.
	Backups []BackupInfo `json:"backups,omitempty"`
	// DeleteAfter is the end of a deleted backup's grace period.
	DeleteAfter time.Time `json:"deleteAfter,omitzero"`
	Warnings    []string  `json:"warnings,omitempty"`
}

// BackupTopic says what the bucket has of a topic.
type BackupTopic struct {
	Topic      string            `json:"topic"`
	Partitions []BackupPartition `json:"partitions"`
	// Complete is the time after which a restored topic may lack records; zero if that is unknown.
	Complete time.Time `json:"completeUntil,omitzero"`
	// RetentionPaused means that the topic is restored with millrace.retention.paused=true.
	RetentionPaused bool `json:"retentionPaused,omitempty"`
}

// BackupPartition says what the bucket has of a partition.
type BackupPartition struct {
	Partition int32 `json:"partition"`
	Start     int64 `json:"startOffset"`
	End       int64 `json:"endOffset"`
	// Bytes were uploaded or downloaded.
	Bytes int64 `json:"bytes"`
	// Open is set if a transaction is open at End. A restore aborts it.
	Open bool `json:"openTransaction,omitempty"`
	// Missing are the offsets below End that the bucket no longer has.
	Missing []Gap `json:"missing,omitempty"`
	// Newest is when the last tiered record was written, in Unix milliseconds.
	Newest int64 `json:"newestTiered,omitempty"`
	// Aborted counts the committed transactions that a restore aborts, because they may not be whole.
	Aborted int `json:"abortedTransactions,omitempty"`
	// Failure says why the backup lacks records of the partition.
	Failure string `json:"failure,omitempty"`
	// LeftOut names the offsets that the bucket has of another history, or of an unknown one.
	LeftOut []string `json:"leftOut,omitempty"`
	// RewoundGroups had committed offsets above End, and continue at End.
	RewoundGroups []string `json:"rewoundGroups,omitempty"`
}

// BackupRange is some offsets of a partition in a backup.
type BackupRange struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Start     int64  `json:"startOffset"`
	End       int64  `json:"endOffset"`
}

// Gap is a range of missing offsets.
type Gap struct {
	Start int64 `json:"startOffset"`
	End   int64 `json:"endOffset"`
	// Expired means that the records were written after the backup, and retention or an operator has deleted them.
	Expired bool   `json:"expired,omitempty"`
	Reason  string `json:"reason,omitempty"`
}
