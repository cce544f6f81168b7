// Package v3 serves version 3 of Confluent's REST Proxy API: administration, and produce as a stream. It keeps no state between requests.
package v3
