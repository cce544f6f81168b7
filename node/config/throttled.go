package config

import (
	"slices"
	"strconv"
)

// The configs with which tools throttle reassignments: the brokers' rates, and the topics' lists of throttled
// replicas.
const (
	FollowerRate       = "follower.replication.throttled.rate"
	LeaderRate         = "leader.replication.throttled.rate"
	DirectoryRate      = "replica.alter.log.dirs.io.max.bytes.per.second"
	ThrottledFollowers = "follower.replication.throttled.replicas"
	ThrottledLeaders   = "leader.replication.throttled.replicas"
)

// MoveRates are the broker configs that tools set during a reassignment.
var MoveRates = []string{FollowerRate, LeaderRate, DirectoryRate}

// Throttled reports whether one of a topic's two throttled-replica lists contains a partition's replica on a
// broker.
func Throttled(topic Values, list string, partition, broker int32) bool {
	value, ok := topic.Get(list)
	if !ok || value == "" {
		return false
	}
	replica := strconv.Itoa(int(partition)) + ":" + strconv.Itoa(int(broker))
	return value == "*" || slices.Contains(split(value), replica)
}

// ListsThrottled reports whether a topic has any throttled replicas.
func ListsThrottled(topic Values) bool {
	leaders, _ := topic.Get(ThrottledLeaders)
	followers, _ := topic.Get(ThrottledFollowers)
	return leaders != "" || followers != ""
}
