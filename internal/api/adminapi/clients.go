package adminapi

import "strings"

// CallClients returns what each client of one broker has done in the last seconds. Without DESCRIBE on the cluster it
// returns only the clients of the caller's user. It names topics and groups only with DESCRIBE on them.
const CallClients Call[ClientsRequest, ClientsReport] = "clients.report"

// HTTPClientID is the client ID of all clients of the HTTP APIs.
const HTTPClientID = "millrace-http"

// ClientsRequest narrows a ClientsReport.
type ClientsRequest struct {
	// User selects the clients of one user, without "User:".
	User string `json:"user,omitempty"`
	// Topic replaces each client's busiest topics by this one. It does not select clients, since a client's commits and
	// errors may go to a broker that does not have the topic.
	Topic string `json:"topic,omitempty"`
}

// ClientsReport is one broker's response.
type ClientsReport struct {
	// Seconds is the time that the counts cover. It ends with the request.
	Seconds float64       `json:"seconds"`
	Clients []ClientUsage `json:"clients"`
	// OwnOnly is set if the caller may not see the clients of other users.
	OwnOnly bool `json:"ownOnly,omitempty"`
	// Overflowed is set if there were so many clients that the lightest lack some counts, or are missing. Unattributed
	// sums what is in no entry of Clients. It is zero with OwnOnly.
	Overflowed   bool         `json:"overflowed,omitempty"`
	Unattributed ClientCounts `json:"unattributed,omitzero"`
}

// ClientIdentity is what distinguishes clients. Connections that agree in all of it count as one client.
type ClientIdentity struct {
	// User has no "User:".
	User     string `json:"user"`
	ClientID string `json:"clientId"`
	// Address has no port.
	Address string `json:"address"`
	// Library and Version are what the client says about itself (KIP-511). Old clients say nothing.
	Library string `json:"library"`
	Version string `json:"version"`
	// Prefix is set if ClientID is only the beginning: of a very long ID, or of many IDs that are counted together.
	Prefix bool `json:"clientIdIsPrefix,omitempty"`
}

// Family returns the identity under which the client is counted together with others whose IDs were generated in the
// same way, such as producer-17 and producer-18. It removes the last word of the ID, and then those that look random.
func (c ClientIdentity) Family() ClientIdentity {
	const (
		hexLetters = "abcdefABCDEF"
		digits     = "0123456789"
		separators = "-_.:/@# "
	)
	for last := !c.Prefix; c.ClientID != ""; last = false {
		trimmed := strings.TrimRight(c.ClientID, separators)
		start := strings.LastIndexAny(trimmed, separators) + 1
		word := trimmed[start:]
		generated := strings.ContainsAny(word, digits) || strings.Trim(word, hexLetters) == ""
		if !last && !generated {
			break
		}
		c.ClientID = trimmed[:start]
	}
	c.Prefix = true
	return c
}

// ClientUsage is what one client has done at one broker.
type ClientUsage struct {
	ClientIdentity
	ClientCounts
	// Connections is the number that are open.
	Connections int `json:"connections,omitempty"`
	// Topics are the busiest. TopicsOmitted is set if the broker has left out others for lack of space.
	Topics        []TopicUsage `json:"topics,omitempty"`
	TopicsOmitted bool         `json:"topicsOmitted,omitempty"`
	Symptoms      []Symptom    `json:"symptoms,omitempty"`
	// WaitSeconds is what remains of a long throttle time. The client is reported during it, although it sends nothing.
	WaitSeconds int64 `json:"waitSeconds,omitempty"`
}

// ClientCounts are totals over ClientsReport.Seconds.
type ClientCounts struct {
	// BytesIn and BytesOut are the sizes of all requests and responses.
	BytesIn  int64 `json:"bytesIn,omitempty"`
	BytesOut int64 `json:"bytesOut,omitempty"`
	// Requests counts all APIs, including Produces and Fetches. Errors counts the requests with at least one error.
	Requests int64 `json:"requests,omitempty"`
	Produces int64 `json:"produces,omitempty"`
	Fetches  int64 `json:"fetches,omitempty"`
	Errors   int64 `json:"errors,omitempty"`
	// ThrottleNanos sums the throttle times of the Throttled responses.
	Throttled     int64 `json:"throttled,omitempty"`
	ThrottleNanos int64 `json:"throttleNanos,omitempty"`
	// BusyNanos is the time that request_percentage measures, for APIs other than Produce.
	BusyNanos int64 `json:"busyNanos,omitempty"`
	// Connects counts new connections, and ProducerIDs the successful InitProducerId requests.
	Connects    int64 `json:"connects,omitempty"`
	ProducerIDs int64 `json:"producerIds,omitempty"`
	RecordCounts
}

// Add adds other counts.
func (c *ClientCounts) Add(other *ClientCounts) {
	c.BytesIn += other.BytesIn
	c.BytesOut += other.BytesOut
	c.Requests += other.Requests
	c.Produces += other.Produces
	c.Fetches += other.Fetches
	c.Errors += other.Errors
	c.Throttled += other.Throttled
	c.ThrottleNanos += other.ThrottleNanos
	c.BusyNanos += other.BusyNanos
	c.Connects += other.Connects
	c.ProducerIDs += other.ProducerIDs
	c.RecordCounts.Add(&other.RecordCounts)
}

// RecordCounts count the record batches that were accepted or returned.
type RecordCounts struct {
	// ProducedBytes and ProducedRecords are the contents of the Batches.
	Batches         int64 `json:"batches,omitempty"`
	ProducedBytes   int64 `json:"producedBytes,omitempty"`
	ProducedRecords int64 `json:"producedRecords,omitempty"`
	FetchedBytes    int64 `json:"fetchedBytes,omitempty"`
}

// Add adds other counts.
func (c *RecordCounts) Add(other *RecordCounts) {
	c.Batches += other.Batches
	c.ProducedBytes += other.ProducedBytes
	c.ProducedRecords += other.ProducedRecords
	c.FetchedBytes += other.FetchedBytes
}

// TopicUsage is a client's traffic with one topic.
type TopicUsage struct {
	Topic string `json:"topic"`
	RecordCounts
}

// SymptomKind is a wasteful behaviour that a broker recognizes on a single connection.
type SymptomKind string

// The kinds of symptoms, with what Symptom.Count counts.
const (
	SymptomTinyBatches      SymptomKind = "tiny-batches"      // produce requests
	SymptomShortConnections SymptomKind = "short-connections" // connections that closed after a few produce requests
	SymptomNewProducerIDs   SymptomKind = "new-producer-ids"  // InitProducerId requests
	SymptomSingleCommits    SymptomKind = "single-commits"    // commits that advance by one record
	SymptomErrorLoop        SymptomKind = "error-loop"        // requests with an error
	SymptomOldRecords       SymptomKind = "old-records"       // fetched bytes
)

// Symptom counts a behaviour of a client.
type Symptom struct {
	Kind  SymptomKind `json:"kind"`
	Count int64       `json:"count"`
	Evidence
}

// Evidence describes the last occurrence of a symptom. A field is empty if it does not apply or may not be seen.
type Evidence struct {
	// Connection is the client's address with its port, which tells processes on one host apart.
	Connection string `json:"connection,omitempty"`
	Topic      string `json:"topic,omitempty"`
	Group      string `json:"group,omitempty"`
	// API and Error are Kafka's names.
	API   string `json:"api,omitempty"`
	Error string `json:"error,omitempty"`
	// AgeSeconds is the age of fetched records, by their timestamps.
	AgeSeconds int64 `json:"ageSeconds,omitempty"`
}
