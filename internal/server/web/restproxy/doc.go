// Package restproxy serves Confluent's REST Proxy API.
//
//	v2         metadata, produce, and consumer instances that any broker serves
//	v3         produce and administration
//	consumer   one consumer instance, without HTTP
//
// Every handler reaches the cluster through the user's Kafka client and the registry's service, so ACLs, quotas and the audit log apply.
package restproxy
