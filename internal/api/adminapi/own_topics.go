package adminapi

import "millrace/node/catalog"

// OwnTopicHolds returns the state that Millrace keeps in a topic of its own, or "" for any other topic. Brokers refuse
// the changes that would lose this state.
func OwnTopicHolds(topic string) string {
	switch topic {
	case "__consumer_offsets":
		return "all groups and their offsets"
	case "__transaction_state":
		return "the state of all transactions"
	case catalog.SchemasTopic:
		return "the Schema Registry's schemas and their ids"
	case ApplyTopic:
		return "the record of what `millrace apply` owns"
	}
	return ""
}
