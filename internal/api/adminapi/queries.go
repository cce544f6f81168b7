package adminapi

import "errors"

// A query selects one of the calls of a feature by its fields, so that a client can send it to many brokers.

// ActivityQuery has the fields of an ActivityRequest, and a query about share groups.
type ActivityQuery struct {
	History   bool            `json:"history"`
	Group     *string         `json:"group,omitempty"`
	Load      bool            `json:"load,omitempty"`
	Topics    []string        `json:"topics,omitempty"`
	AllTopics bool            `json:"allTopics,omitempty"`
	Consumers bool            `json:"consumers,omitempty"`
	Lag       bool            `json:"lag,omitempty"`
	Clients   *TelemetryQuery `json:"clients,omitempty"`

	Queues *QueueQuery `json:"queues,omitempty"`
}

// InvokeActivity makes the calls that the query selects.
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
		if r.Queues, err = InvokeQueues(send, q.Queues); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// QueueQuery is a query about share groups.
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

// MirrorQuery is a query about mirrors.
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
	mirror := MirrorRequest{Job: Job{q.Token}, Name: q.Link.Name}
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

// RemoteQuery is a query about remote storage. Without a Token it requests the status.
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
