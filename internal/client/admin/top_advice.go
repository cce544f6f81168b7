package admin

import (
	"fmt"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// The rates per second, over all brokers, from which a symptom is worth advice. Brokers count a symptom only on a
// connection that shows it by itself, so many quiet clients that share an identity do not add up to one.
const (
	minTinyBatches   = 50
	minShortLived    = 0.5
	minSingleCommits = 5
	minLoopErrors    = 1
	minOldBytes      = 50_000
)

// minSymptomSeconds keeps a few events at a broker that has just started from counting as a high rate.
const minSymptomSeconds = 10

// symptomRate is a symptom over all brokers, with the evidence of the entry that has most of it.
type symptomRate struct {
	rate float64
	adminapi.Evidence
}

func (parts usageParts) symptom(kind adminapi.SymptomKind) (sum symptomRate) {
	var highest int64
	for _, p := range parts {
		for _, s := range p.Symptoms {
			if s.Kind != kind {
				continue
			}
			sum.rate += float64(s.Count) / max(p.seconds, minSymptomSeconds)
			if s.Count > highest {
				highest, sum.Evidence = s.Count, s.Evidence
			}
		}
	}
	return sum
}

// advise returns what a client should change.
func advise(c *TopClient, parts usageParts) []Advice {
	all := []Advice{}
	for _, find := range []func(*TopClient, usageParts) *Advice{
		adviseOnErrors, adviseOnLifetime, adviseOnBatches, adviseOnCommits, adviseOnAge,
	} {
		if a := find(c, parts); a != nil {
			all = append(all, *a)
		}
	}
	return all
}

// phrase returns a name after its introduction, or nothing if the name is unknown or hidden.
func phrase(introduction, name string) string {
	if name == "" {
		return ""
	}
	return " " + introduction + " " + human.Printable(name)
}

func adviseOnBatches(c *TopClient, parts usageParts) *Advice {
	s := parts.symptom(adminapi.SymptomTinyBatches)
	if s.rate < minTinyBatches {
		return nil
	}
	a := &Advice{
		Kind: AdviceTinyBatches, Evidence: s.Evidence, Quota: produceQuota(c.ClientIdentity, parts),
		Problem: fmt.Sprintf("sends at least %.0f requests a second with tiny batches%s",
			s.rate, phrase("to topic", s.Topic)),
		Action: "raise linger.ms until several records gather for each partition, to at least 50; " +
			"do not flush or wait after each send",
	}
	if c.ClientID == adminapi.HTTPClientID {
		a.Action = "send many records in each HTTP request"
	}
	return a
}

// adviseOnLifetime finds producers and connections that last for one send. A new producer shows by its new producer ID
// or client ID. Without either, it looks like a new connection.
func adviseOnLifetime(c *TopClient, parts usageParts) *Advice {
	if c.ClientID == adminapi.HTTPClientID { // the brokers manage those connections
		return nil
	}
	const oneProducer = "create one producer when the application starts, and use it for all sends"
	if s := parts.symptom(adminapi.SymptomNewProducerIDs); s.rate >= minShortLived {
		return &Advice{
			Kind: AdviceProducerPerSend, Evidence: s.Evidence, Quota: requestQuota(c.ClientIdentity, parts),
			Problem: fmt.Sprintf("takes %.1f new producer IDs a second", s.rate), Action: oneProducer,
		}
	}
	s := parts.symptom(adminapi.SymptomShortConnections)
	if s.rate < minShortLived {
		return nil
	}
	a := &Advice{Evidence: s.Evidence, Quota: connectionQuota(c.ClientIdentity, parts)}
	sends := "each for a few sends" + phrase("to topic", s.Topic)
	newIDs := parts.rate(func(p usagePart) int64 { return p.ProducerIDs })
	if c.Prefix || newIDs >= s.rate/4 { // a producer may have a connection to each of several brokers
		a.Kind, a.Action = AdviceProducerPerSend, oneProducer
		a.Problem = fmt.Sprintf("keeps creating producers: %.1f connections a second, %s", s.rate, sends)
		return a
	}
	a.Kind = AdviceConnectionPerSend
	a.Problem = fmt.Sprintf("opens %.1f connections a second, %s", s.rate, sends)
	a.Action = "keep one producer and its connections open; check connections.max.idle.ms, and any proxy in between"
	return a
}

func adviseOnCommits(c *TopClient, parts usageParts) *Advice {
	s := parts.symptom(adminapi.SymptomSingleCommits)
	if s.rate < minSingleCommits {
		return nil
	}
	return &Advice{
		Kind: AdviceCommitPerRecord, Evidence: s.Evidence, Quota: requestQuota(c.ClientIdentity, parts),
		Problem: fmt.Sprintf("commits after each record%s%s, %.0f times a second",
			phrase("of topic", s.Topic), phrase("in group", s.Group), s.rate),
		Action: "commit every few seconds, or set enable.auto.commit=true",
	}
}

func adviseOnErrors(c *TopClient, parts usageParts) *Advice {
	s := parts.symptom(adminapi.SymptomErrorLoop)
	if s.rate < minLoopErrors {
		return nil
	}
	a := &Advice{
		Kind: AdviceErrorLoop, Evidence: s.Evidence,
		Problem: fmt.Sprintf("keeps failing, %.0f times a second: %s gets %s%s%s",
			s.rate, s.API, s.Error, phrase("for topic", s.Topic), phrase("in group", s.Group)),
		Action: errorRemedy(s.Error) + ", and pause between attempts (retry.backoff.ms)",
	}
	switch s.API {
	case "Produce":
		a.Quota = produceQuota(c.ClientIdentity, parts)
	case "SaslHandshake", "SaslAuthenticate", "ApiVersions":
		a.Quota = connectionQuota(c.ClientIdentity, parts)
	default:
		a.Quota = requestQuota(c.ClientIdentity, parts)
	}
	return a
}

// errorRemedy returns what ends an error, by Kafka's name of its code.
func errorRemedy(code string) string {
	switch code {
	case "UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_ID", "INVALID_TOPIC_EXCEPTION":
		return "create the topic or correct its name"
	case "TOPIC_AUTHORIZATION_FAILED", "GROUP_AUTHORIZATION_FAILED", "CLUSTER_AUTHORIZATION_FAILED",
		"TRANSACTIONAL_ID_AUTHORIZATION_FAILED":
		return "add the missing ACL (`millrace acl explain`) or stop the client"
	case "SASL_AUTHENTICATION_FAILED", "UNSUPPORTED_SASL_MECHANISM":
		return "correct the client's credentials or sasl.mechanism"
	case "MESSAGE_TOO_LARGE", "RECORD_LIST_TOO_LARGE":
		return "send smaller batches or raise the topic's max.message.bytes"
	case "OFFSET_OUT_OF_RANGE":
		return "set auto.offset.reset or reset the group's offsets"
	case "NOT_LEADER_OR_FOLLOWER", "LEADER_NOT_AVAILABLE", "NOT_ENOUGH_REPLICAS", "COORDINATOR_NOT_AVAILABLE",
		"REQUEST_TIMED_OUT", "KAFKA_STORAGE_ERROR":
		return "run `millrace cluster health`, since the cause may be in the cluster"
	}
	return "look for this error in the client's log"
}

func adviseOnAge(c *TopClient, parts usageParts) *Advice {
	s := parts.symptom(adminapi.SymptomOldRecords)
	if s.rate < minOldBytes {
		return nil
	}
	age := (time.Duration(s.AgeSeconds) * time.Second).Round(time.Minute)
	return &Advice{
		Kind: AdviceOldRecords, Evidence: s.Evidence, Quota: consumeQuota(c.ClientIdentity, parts),
		Problem: fmt.Sprintf("reads %s/s of old records%s, with timestamps %s ago",
			human.Bytes(int64(s.rate)), phrase("from topic", s.Topic), human.Seconds(age.Seconds())),
		Action: "if no replay is intended, check its group.id, its commits and auto.offset.reset; " +
			"a quota spares the disks, but delays its catching up",
	}
}
