package adminapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file translates between named calls and the encoding of release 0.1.0, in which a request is one JSON object
// with a part for each feature, and the fields of a part select the operation. The query types here are frozen: they
// define which fields a broker of that release understands.

// ActivityQuery is a whole request: the fields of an ActivityRequest, and the parts of the other features.
type ActivityQuery struct {
	History   bool            `json:"history"`
	Group     *string         `json:"group,omitempty"`
	Load      bool            `json:"load,omitempty"`
	Topics    []string        `json:"topics,omitempty"`
	AllTopics bool            `json:"allTopics,omitempty"`
	Consumers bool            `json:"consumers,omitempty"`
	Lag       bool            `json:"lag,omitempty"`
	Clients   *TelemetryQuery `json:"clients,omitempty"`

	Queues *QueueQuery  `json:"queues,omitempty"`
	Remote *RemoteQuery `json:"remote,omitempty"`
	Backup *BackupQuery `json:"backup,omitempty"`
	Mirror *MirrorQuery `json:"mirror,omitempty"`
}

// InvokeActivity makes the calls that the query selects. A part that has an Outcome reports its error there.
func InvokeActivity(send Transport, q *ActivityQuery) (r *ActivityReport, err error) {
	r = new(ActivityReport)
	if q.History || q.Load || q.Consumers || q.Lag || q.Clients != nil {
		r, err = CallActivity.Invoke(send, &ActivityRequest{
			History: q.History, Group: q.Group, Load: q.Load, Topics: q.Topics, AllTopics: q.AllTopics,
			Consumers: q.Consumers, Lag: q.Lag, Clients: q.Clients,
		})
		if err != nil {
			return nil, err
		}
	}
	if q.Queues != nil {
		// A broker that predates share groups still has the other parts.
		if r.Queues, err = InvokeQueues(send, q.Queues); err != nil && !IsUnknown(err) {
			return nil, err
		}
	}
	if q.Remote != nil {
		part, err := InvokeRemote(send, q.Remote)
		r.Remote = cmp.Or(part, new(RemoteReport))
		r.Remote.Outcome = OutcomeOf(err)
	}
	if q.Backup != nil {
		part, err := InvokeBackup(send, q.Backup)
		r.Backup = cmp.Or(part, new(BackupReport))
		r.Backup.Outcome = OutcomeOf(err)
	}
	if q.Mirror != nil {
		part, err := InvokeMirror(send, q.Mirror)
		r.Mirror = cmp.Or(part, new(MirrorReport))
		r.Mirror.Outcome = OutcomeOf(err)
	}
	return r, nil
}

// QueueQuery is the part for share groups.
type QueueQuery struct {
	Totals    bool         `json:"totals,omitempty"`
	Group     []byte       `json:"group,omitempty"`
	Describe  bool         `json:"describe,omitempty"`
	Topic     string       `json:"topic,omitempty"`
	Partition int32        `json:"partition,omitempty"`
	Explain   bool         `json:"explain,omitempty"`
	Offset    *int64       `json:"offset,omitempty"`
	Replay    *QueueReplay `json:"replay,omitempty"`
}

// InvokeQueues makes the call that the query selects. The caller must also check the report's Error.
func InvokeQueues(send Transport, q *QueueQuery) (r *QueueReport, err error) {
	switch id := (QueueID{q.Group, q.Topic, q.Partition}); {
	case q.Replay != nil:
		r, err = CallQueueReplay.Invoke(send, &QueueReplayRequest{QueueID: id, Replay: *q.Replay})
	case q.Explain:
		r, err = CallQueueExplain.Invoke(send, &QueueExplainRequest{QueueID: id, Offset: q.Offset})
	case q.Describe:
		r, err = CallQueueDescribe.Invoke(send, &QueueDescribeRequest{Group: q.Group})
	case q.Totals:
		r, err = CallQueueTotals.Invoke(send, &struct{}{})
	default:
		r = new(QueueReport)
	}
	if r != nil && r.Error != 0 {
		return r, nil
	}
	return r, err
}

// MirrorOperation is what a MirrorQuery does. Without one, it requests the status.
type MirrorOperation string

// The operations.
const (
	MirrorCreate   MirrorOperation = "create"
	MirrorAlter    MirrorOperation = "alter"
	MirrorDelete   MirrorOperation = "delete"
	MirrorResume   MirrorOperation = "resume"
	MirrorFailOver MirrorOperation = "failover"
	MirrorVerify   MirrorOperation = "verify"
)

// MirrorQuery is the part for mirrors.
type MirrorQuery struct {
	Operation MirrorOperation `json:"operation,omitempty"`
	Token     string          `json:"token,omitempty"`
	Link      MirrorLink      `json:"mirror"`
	Failback  bool            `json:"failback,omitempty"`
	Topics    string          `json:"topics,omitempty"`
	Planned   bool            `json:"planned,omitempty"`
}

// InvokeMirror makes the call that the query selects.
func InvokeMirror(send Transport, q *MirrorQuery) (*MirrorReport, error) {
	mirror := MirrorRequest{Job: releasedJob(q.Token), Name: q.Link.Name}
	define := MirrorDefineRequest{Job: mirror.Job, Link: q.Link, Failback: q.Failback}
	topics := MirrorTopicsRequest{MirrorRequest: mirror, Topics: q.Topics}
	switch q.Operation {
	case "":
		return CallMirrorStatus.Invoke(send, &MirrorStatusRequest{Name: q.Link.Name})
	case MirrorCreate:
		return CallMirrorCreate.Invoke(send, &define)
	case MirrorAlter:
		return CallMirrorAlter.Invoke(send, &define)
	case MirrorDelete:
		return CallMirrorDelete.Invoke(send, &MirrorDeleteRequest{MirrorRequest: mirror})
	case MirrorResume:
		return CallMirrorResume.Invoke(send, &MirrorResumeRequest{MirrorTopicsRequest: topics})
	case MirrorVerify:
		return CallMirrorVerify.Invoke(send, &topics)
	case MirrorFailOver:
		return CallMirrorFailover.Invoke(send, &MirrorFailoverRequest{MirrorTopicsRequest: topics, Planned: q.Planned})
	}
	return nil, UnknownCall("mirror." + string(q.Operation))
}

// MirrorAuditText describes a change of a mirror for the audit log, in the form of release 0.1.0 if it has one.
func MirrorAuditText[Q any](name Call[Q, MirrorReport], request *Q) string {
	text, _ := json.Marshal(request)
	if q, err := releasedMirror("", text); err == nil {
		q.Token = ""
		text, _ = json.Marshal(q)
	}
	return fmt.Sprintf("%s %.1000s", strings.Replace(string(name), ".", " ", 1), text)
}

// RemoteQuery is the part for remote storage. Without a Token it requests the status.
type RemoteQuery struct {
	Topic   string       `json:"topic,omitempty"`
	Token   string       `json:"token,omitempty"`
	Test    bool         `json:"test,omitempty"`
	Check   *RemoteCheck `json:"check,omitempty"`
	Claim   bool         `json:"claim,omitempty"`
	Release bool         `json:"release,omitempty"`
}

// RemoteCheck has the options of a RemoteCheckRequest in a RemoteQuery.
type RemoteCheck struct {
	Read   bool `json:"read,omitempty"`
	Repair bool `json:"repair,omitempty"`
}

// InvokeRemote makes the call that the query selects.
func InvokeRemote(send Transport, q *RemoteQuery) (*RemoteReport, error) {
	switch job := (Job{q.Token}); {
	case q.Token == "":
		return CallRemoteStatus.Invoke(send, &RemoteStatusRequest{Topic: q.Topic})
	case q.Test:
		return CallRemoteTest.Invoke(send, &RemoteTestRequest{Job: job})
	case q.Claim:
		return CallRemoteClaim.Invoke(send, &RemoteClaimRequest{Job: job})
	case q.Release:
		return CallRemoteRelease.Invoke(send, &RemoteReleaseRequest{Job: job})
	case q.Check != nil:
		return CallRemoteCheck.Invoke(send, &RemoteCheckRequest{Job: job, Read: q.Check.Read, Repair: q.Check.Repair})
	}
	return nil, malformed(errors.New("it selects no operation"))
}

// BackupQuery is the part for backups and restores.
type BackupQuery struct {
	Token   string `json:"token"`
	Restore bool   `json:"restore,omitempty"`
	DryRun  bool   `json:"dryRun,omitempty"`
	Key     []byte `json:"key,omitempty"`
}

// InvokeBackup makes the call that the query selects.
func InvokeBackup(send Transport, q *BackupQuery) (*BackupReport, error) {
	switch job := releasedJob(q.Token); {
	case q.Restore:
		return CallBackupRestore.Invoke(send, &RestoreRequest{Job: job, DryRun: q.DryRun, Key: q.Key})
	case q.DryRun:
		return nil, malformed(errors.New("only a restore has a dry run"))
	default:
		return CallBackupCreate.Invoke(send, &BackupRequest{Job: job, Key: q.Key})
	}
}

// releasedJob accepts an empty token, as release 0.1.0 does.
func releasedJob(token string) Job { return Job{cmp.Or(token, "-")} }

// serveReleased responds to a client of release 0.1.0.
func serveReleased(payload []byte, dispatch Dispatcher) ([]byte, error) {
	var q ActivityQuery
	if err := Decode(payload, &q); err != nil {
		return nil, err
	}
	r, err := InvokeActivity(func(payload []byte) ([]byte, error) { return Serve(payload, dispatch) }, &q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(r)
}

// releasedPart converts a request to a part. It fails if the request has a field that release 0.1.0 would ignore.
func releasedPart(name string, request []byte) (key string, part any, err error) {
	switch name {
	case string(CallRemoteStatus):
		q := new(RemoteQuery)
		return "remote", q, decodeInto(request, fields{"topic": &q.Topic})
	case string(CallRemoteTest):
		q := &RemoteQuery{Test: true}
		return "remote", q, decodeInto(request, fields{"token": &q.Token})
	case string(CallRemoteClaim):
		q := &RemoteQuery{Claim: true}
		return "remote", q, decodeInto(request, fields{"token": &q.Token})
	case string(CallRemoteRelease):
		q := &RemoteQuery{Release: true}
		return "remote", q, decodeInto(request, fields{"token": &q.Token})
	case string(CallRemoteCheck):
		q := &RemoteQuery{Check: new(RemoteCheck)}
		return "remote", q, decodeInto(request, fields{"token": &q.Token, "read": &q.Check.Read, "repair": &q.Check.Repair})
	case string(CallBackupCreate):
		q := new(BackupQuery)
		return "backup", q, decodeInto(request, fields{"token": &q.Token, "key": &q.Key})
	case string(CallBackupRestore):
		q := &BackupQuery{Restore: true}
		return "backup", q, decodeInto(request, fields{"token": &q.Token, "key": &q.Key, "dryRun": &q.DryRun})
	case string(CallQueueTotals), string(CallQueueDescribe), string(CallQueueExplain), string(CallQueueReplay):
		q := &QueueQuery{
			Totals:   name == string(CallQueueTotals),
			Describe: name == string(CallQueueDescribe),
			Explain:  name == string(CallQueueExplain),
		}
		return "queues", q, Decode(request, q)
	case string(CallMirrorStatus):
		q := new(MirrorQuery)
		return "mirror", q, decodeInto(request, fields{"name": &q.Link.Name})
	case string(CallMirrorCreate), string(CallMirrorAlter), string(CallMirrorDelete), string(CallMirrorResume),
		string(CallMirrorVerify), string(CallMirrorFailover):
		q, err := releasedMirror(MirrorOperation(strings.TrimPrefix(name, "mirror.")), request)
		return "mirror", q, err
	}
	return "", nil, UnknownCall(name)
}

func releasedMirror(operation MirrorOperation, request []byte) (*MirrorQuery, error) {
	q := &MirrorQuery{Operation: operation}
	return q, decodeInto(request, fields{
		"token": &q.Token, "name": &q.Link.Name, "mirror": &q.Link,
		"failback": &q.Failback, "topics": &q.Topics, "planned": &q.Planned,
	})
}

// fields maps the JSON names of a request's fields to their destinations.
type fields map[string]any

func decodeInto(request []byte, known fields) error {
	var values map[string]json.RawMessage
	if err := Decode(request, &values); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if known[name] == nil {
			return unknownField(name)
		}
		if err := json.Unmarshal(values[name], known[name]); err != nil {
			return malformed(err)
		}
	}
	return nil
}

// invokeReleased makes a call to a broker of release 0.1.0.
func invokeReleased(send Transport, name string, request []byte) ([]byte, error) {
	if name == string(CallActivity) { // its fields are at the top level
		var q ActivityQuery
		if err := Decode(request, &q); err != nil {
			return nil, err
		}
		var report json.RawMessage
		err := roundTrip(send, q, &report)
		return report, err
	}
	key, part, err := releasedPart(name, request)
	if err != nil {
		return nil, err
	}
	var report map[string]json.RawMessage
	if err := roundTrip(send, map[string]any{key: part}, &report); err != nil {
		return nil, err
	}
	if report[key] == nil {
		return nil, errIgnored
	}
	return report[key], nil
}
