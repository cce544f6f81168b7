package adminapi

import "time"

// The calls for one broker's remote storage.
const (
	CallRemoteStatus  Call[RemoteStatusRequest, RemoteReport]  = "remote.status"
	CallRemoteTest    Call[RemoteTestRequest, RemoteReport]    = "remote.test"
	CallRemoteCheck   Call[RemoteCheckRequest, RemoteReport]   = "remote.check"
	CallRemoteClaim   Call[RemoteClaimRequest, RemoteReport]   = "remote.claim"
	CallRemoteRelease Call[RemoteReleaseRequest, RemoteReport] = "remote.release"
	CallRemoteOrphans Call[RemoteOrphansRequest, RemoteReport] = "remote.orphans"
	CallRemoteFree    Call[RemoteFreeRequest, RemoteReport]    = "remote.free"
)

// RemoteStatusRequest requests the state of the bucket and of the partitions that the broker leads.
type RemoteStatusRequest struct {
	// Topic restricts the status to a topic, by partition instead of in total.
	Topic string `json:"topic,omitempty"`
}

// RemoteTestRequest writes, reads, lists and deletes one object.
type RemoteTestRequest struct{ Job }

// RemoteCheckRequest compares the bucket with the lists of the partitions that the broker leads.
type RemoteCheckRequest struct {
	Job
	// Read downloads and verifies everything.
	Read bool `json:"read,omitempty"`
	// Repair uploads missing and corrupt extents again where that is possible.
	Repair bool `json:"repair,omitempty"`
}

// RemoteClaimRequest takes the bucket over.
type RemoteClaimRequest struct{ Job }

// RemoteReleaseRequest ends the hold on backups and abandoned uploads.
type RemoteReleaseRequest struct{ Job }

// RemoteOrphansRequest lists the objects that the cluster does not know. Any broker serves it for the whole cluster.
type RemoteOrphansRequest struct {
	Job
	// Delete is the Fingerprint of an earlier response. If the orphans are still those, their deletion is recorded.
	Delete string `json:"delete,omitempty"`
}

// RemoteFreeRequest deletes at once what the cluster has given up. Any broker serves it for the whole cluster.
type RemoteFreeRequest struct {
	Job
	DryRun bool `json:"dryRun,omitempty"`
	// Orphans, if not empty, is the Fingerprint of orphans to delete too.
	Orphans string `json:"orphans,omitempty"`
}

// BucketFreed is what a RemoteFreeRequest has deleted from one bucket, or would delete.
type BucketFreed struct {
	URL     string `json:"url"`
	Objects int    `json:"objects"`
	Bytes   int64  `json:"bytes"`
	// Pinned means that other objects stay because a backup, a set-aside copy or an out-of-sync replica needs them.
	Pinned bool `json:"pinned"`
}

// RemoteOrphans is the response to a RemoteOrphansRequest.
type RemoteOrphans struct {
	Buckets     []BucketOrphans `json:"buckets"`
	Fingerprint string          `json:"fingerprint"`
	// DeleteAfter is the end of the grace period, if their deletion was recorded.
	DeleteAfter time.Time `json:"deleteAfter,omitzero"`
}

// BucketOrphans are the objects of one bucket that no partition or backup needs, and whose deletion was never decided.
type BucketOrphans struct {
	URL     string   `json:"url"`
	Objects []Orphan `json:"objects"`
	Bytes   int64    `json:"bytes"`
	// More means that the list has reached its limit.
	More bool `json:"more,omitempty"`
	// Foreign counts the objects with names that Millrace does not use. They are neither listed nor deleted.
	Foreign int `json:"foreign"`
	// LiveTopics are the topics among the orphans that, by the bucket's own description, were never purged.
	LiveTopics []string `json:"liveTopics,omitempty"`
	// AwaitedBrokers have not reported their set-aside copies. No uploaded records are deleted until they have.
	AwaitedBrokers []int32 `json:"awaitedBrokers,omitempty"`
}

// Orphan is an object that the cluster does not know.
type Orphan struct {
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`
	// Topic is empty unless the cluster has a topic with the id in the name.
	Topic string `json:"topic,omitempty"`
}

// RemoteReport is the response to the calls for remote storage.
type RemoteReport struct {
	Outcome
	Running bool `json:"running,omitempty"`
	// URL is empty if the broker has no object store. Unavailable says why it cannot use it, and Since since when.
	URL         string    `json:"url,omitempty"`
	Unavailable string    `json:"unavailable,omitempty"`
	Since       time.Time `json:"since,omitzero"`
	// Hold is why backups and abandoned uploads are not being deleted.
	Hold       string            `json:"hold,omitempty"`
	LastBackup time.Time         `json:"lastBackup,omitzero"`
	Topics     []Usage           `json:"topics,omitempty"`
	Partitions []RemotePartition `json:"partitions,omitempty"`
	Test       *RemoteTestResult `json:"test,omitempty"`
	Findings   *RemoteFindings   `json:"findings,omitempty"`
	Orphans    *RemoteOrphans    `json:"orphans,omitempty"`
	Freed      []BucketFreed     `json:"freed,omitempty"`
	// Warnings are about the whole cluster.
	Warnings []string `json:"warnings,omitempty"`
	// RouteURL and RouteTest are set by a test if the broker has a replication.route.url. If that is its only object
	// store, URL and Test repeat them.
	RouteURL  string            `json:"routeUrl,omitempty"`
	RouteTest *RemoteTestResult `json:"routeTest,omitempty"`
}

// Usage says where the records of some partitions of a topic are.
type Usage struct {
	Topic string `json:"topic"`
	// LocalBytes are those of the leaders. PendingBytes are not uploaded yet.
	LocalBytes   int64 `json:"localBytes"`
	RemoteBytes  int64 `json:"remoteBytes"`
	PendingBytes int64 `json:"pendingBytes"`
	Extents      int   `json:"extents"`
	// LagSeconds is for how long the oldest closed segment has been due, and Reason why it is not uploaded.
	LagSeconds float64 `json:"lagSeconds"`
	Reason     string  `json:"reason,omitempty"`
}

// Add adds other partitions, and keeps the reason of the one that lags most.
func (u *Usage) Add(o Usage) {
	if o.Reason != "" && (u.Reason == "" || o.LagSeconds > u.LagSeconds) {
		u.Reason = o.Reason
	}
	u.LocalBytes, u.RemoteBytes, u.PendingBytes = u.LocalBytes+o.LocalBytes, u.RemoteBytes+o.RemoteBytes, u.PendingBytes+o.PendingBytes
	u.Extents, u.LagSeconds = u.Extents+o.Extents, max(u.LagSeconds, o.LagSeconds)
}

// RemotePartition is the Usage of one partition, with its offsets.
type RemotePartition struct {
	Usage
	Partition int32 `json:"partition"`
	Leader    int32 `json:"leader"`
	// The object store has the offsets from LogStart to PendingFrom, and the leader those from LocalStart to End.
	LogStart    int64 `json:"logStartOffset"`
	LocalStart  int64 `json:"localStartOffset"`
	PendingFrom int64 `json:"pendingOffset"`
	End         int64 `json:"logEndOffset"`
	// Prefix is that of its objects, below the URL.
	Prefix string `json:"prefix"`
}

// RemoteFindings are the result of comparing the bucket with the remote lists.
type RemoteFindings struct {
	// Partitions, Objects and Bytes count what is listed.
	Partitions int   `json:"partitions"`
	Objects    int   `json:"objects"`
	Bytes      int64 `json:"bytes"`
	// Orphans are the objects that the cluster does not know. A check deletes none.
	Orphans     int            `json:"orphans"`
	OrphanBytes int64          `json:"orphanBytes"`
	Deleted     int            `json:"deleted"`
	Damaged     []RemoteDamage `json:"damaged"`
}

// Add adds other findings.
func (f *RemoteFindings) Add(o RemoteFindings) {
	f.Partitions, f.Objects, f.Bytes = f.Partitions+o.Partitions, f.Objects+o.Objects, f.Bytes+o.Bytes
	f.Orphans, f.OrphanBytes, f.Deleted = f.Orphans+o.Orphans, f.OrphanBytes+o.OrphanBytes, f.Deleted+o.Deleted
	f.Damaged = append(f.Damaged, o.Damaged...)
}

// RemoteDamage is a listed extent with a missing or corrupt object.
type RemoteDamage struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Start     int64  `json:"startOffset"`
	End       int64  `json:"endOffset"`
	Reason    string `json:"reason"`
	// Repaired means that the leader still had the records, and has uploaded them again.
	Repaired bool `json:"repaired"`
	// Backup is the number of the backup that needs the extent, or 0 for a partition.
	Backup int32 `json:"backup,omitempty"`
}

// RemoteTestResult says how an object store has handled one small object.
type RemoteTestResult struct {
	// WriteSeconds includes reading the object back.
	WriteSeconds float64 `json:"writeSeconds"`
	ReadSeconds  float64 `json:"readSeconds"`
	// ConditionalWrites keep two clusters that claim an empty bucket at the same moment from both succeeding.
	ConditionalWrites bool `json:"conditionalWrites"`
	// ConsistentListing means that a new object is listed at once.
	ConsistentListing bool `json:"consistentListing"`
}
