package admin

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/node/access"
)

// perBroker begins the scope of each quota, since the rates beside it are sums over all brokers.
const perBroker = "the figure is for each broker; "

// half returns half of a rate with two significant digits, and at least minimum, as a flag's value.
func half(rate, minimum float64) string {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(max(rate/2, minimum), 'e', 1, 64), 64)
	return strconv.FormatFloat(rounded, 'f', -1, 64)
}

// halfOfBytes is half for a byte rate, with a unit.
func halfOfBytes(rate float64) string {
	if rate >= 2e6 {
		return half(rate/1e6, 1) + "MB"
	}
	return half(rate/1e3, 1) + "KB"
}

func produceQuota(c adminapi.ClientIdentity, parts usageParts) QuotaAdvice {
	return clientQuota(c, "produce", halfOfBytes(parts.peak(func(p usagePart) int64 { return p.BytesIn })))
}

func consumeQuota(c adminapi.ClientIdentity, parts usageParts) QuotaAdvice {
	return clientQuota(c, "consume", halfOfBytes(parts.peak(func(p usagePart) int64 { return p.FetchedBytes })))
}

func requestQuota(c adminapi.ClientIdentity, parts usageParts) QuotaAdvice {
	const minPercent = 0.001
	percent := 100 * parts.peak(func(p usagePart) int64 { return p.BusyNanos }) / float64(time.Second)
	return clientQuota(c, "requests", half(percent, minPercent))
}

// byteQuota limits the busier direction, or the requests of a client that neither writes nor reads records.
func byteQuota(c adminapi.ClientIdentity, parts usageParts) QuotaAdvice {
	produced := parts.rate(func(p usagePart) int64 { return p.ProducedBytes })
	fetched := parts.rate(func(p usagePart) int64 { return p.FetchedBytes })
	switch {
	case fetched > produced:
		return consumeQuota(c, parts)
	case parts.rate(func(p usagePart) int64 { return p.Produces }) > 0: // also if all of them fail
		return produceQuota(c, parts)
	}
	return requestQuota(c, parts)
}

func connectionQuota(c adminapi.ClientIdentity, parts usageParts) QuotaAdvice {
	if _, ok := access.Address(c.Address); !ok {
		return QuotaAdvice{Scope: "no quota can select this client, since it has no IP address"}
	}
	limit := max(int64(parts.peak(func(p usagePart) int64 { return p.Connects })/2), 1)
	return QuotaAdvice{
		Command: fmt.Sprintf("millrace quota set --ip %s --connections %d", flagValue(c.Address), limit),
		Scope:   perBroker + "it limits the new connections of all clients at this address, your own included",
		Entity:  []QuotaEntity{{"ip", &c.Address}},
		Limit:   "connections", Value: strconv.FormatInt(limit, 10),
	}
}

// clientQuota names both the user and the client ID if it can, because no other quota takes precedence over that one.
func clientQuota(c adminapi.ClientIdentity, limit, value string) QuotaAdvice {
	user, id := flagValue(c.User), flagValue(c.ClientID)
	switch {
	case user == "":
		return QuotaAdvice{Scope: "no quota command can name this user"}
	case id != "" && !c.Prefix:
		return QuotaAdvice{
			Command: fmt.Sprintf("millrace quota set --user %s --client-id %s --%s %s", user, id, limit, value),
			Scope:   perBroker + "all clients with this user and client ID share it, at any address",
			Entity:  []QuotaEntity{{"user", &c.User}, {"client-id", &c.ClientID}},
			Limit:   limit, Value: value,
		}
	case "User:"+c.User == access.Anonymous: // a quota for that user would limit everybody
		return QuotaAdvice{Scope: "no quota can select this client: it needs a user, or a fixed, printable client.id"}
	}
	return QuotaAdvice{
		Command: fmt.Sprintf("millrace quota set --user %s --%s %s", user, limit, value),
		Scope:   perBroker + "all clients of this user share it, since this one has no fixed, printable client.id",
		Entity:  []QuotaEntity{{"user", &c.User}},
		Limit:   limit, Value: value,
	}
}

// withdrawQuotas removes the commands from the advice for a throttled client. Its rate is that of its quota, so each
// look would suggest halving that again.
func (c *TopClient) withdrawQuotas() {
	const throttled = "a quota throttles it already, so its rate is no basis for another; see `millrace quota list`"
	c.Quota.Command, c.Quota.Value, c.Quota.Scope = "", "", throttled
	for i := range c.Advice {
		advised := &c.Advice[i].Quota
		advised.Command, advised.Value, advised.Scope = "", "", throttled
	}
}

// flagValue quotes the value of a flag for a shell. It returns "" if the text is empty or unprintable.
func flagValue(text string) string {
	if text == "" {
		return ""
	}
	return strings.TrimPrefix(human.ShellArgument(text, ""), "-- ") // a flag's value may begin with a dash
}
