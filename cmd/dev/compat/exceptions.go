//go:build linux

package main

import "slices"

// exception is a check that may fail, with what it then says and the reason why that is right.
type exception struct{ client, area, name, says, reason string }

// exceptions are all of them; each is in the table.
var exceptions = []exception{
	{"kafkajs", "records", "write lz4", "failed the validation", "lz4js does not mark its blocks as independent, so Java clients cannot read them; " +
		"Kafka rejects them too"},
	{differencesName, "idempotent", "limit on one partition's producers, kafkajs", "want none",
		"KafkaJS rewinds the sequences of a whole request if one partition is refused, and so " + losesRecords +
			". The limit keeps the broker from running out of memory"},
}

const losesRecords = "[loses records](state-limits.md#kafkajs-at-a-limit)"

func hasException(client, area, name string) bool {
	return slices.ContainsFunc(exceptions, func(e exception) bool {
		return e.client == client && e.area == area && e.name == name
	})
}
