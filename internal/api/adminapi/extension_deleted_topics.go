package adminapi

// The actions of a DeletedTopicsRequest.
const (
	ListDeleted     = "list"
	UndeleteDeleted = "undelete"
	PurgeDeleted    = "purge"
)

// DeletedTopicsRequest asks DeleteTopics, in JSON, to list, restore or purge deleted topics.
type DeletedTopicsRequest struct {
	Action string `json:"action"`
	// ID is the topic to restore or purge, as Kafka's tools print it.
	ID string `json:"id,omitempty"`
	// Name is the name of the restored topic; empty keeps the one that it had.
	Name string `json:"name,omitempty"`
}

// DeletedTopicsResult is the response to a DeletedTopicsRequest.
type DeletedTopicsResult struct {
	// Code is a Kafka error code.
	Code    int16  `json:"code,omitempty"`
	Message string `json:"message,omitempty"`
	// Topics are the deleted topics that the client may describe, by name and time of deletion.
	Topics []DeletedTopic `json:"topics,omitempty"`
}

// DeletedTopic is a topic that can be restored.
type DeletedTopic struct {
	Name       string `json:"name"`
	ID         string `json:"id"`
	Partitions int    `json:"partitions"`
	// DeletedAt and PurgeAt are in Unix milliseconds. PurgeAt is -1 for a topic that does not expire.
	DeletedAt int64 `json:"deletedAt"`
	PurgeAt   int64 `json:"purgeAt"`
	// Bytes is the size of the replicas on the responding broker.
	Bytes int64 `json:"bytes"`
}
