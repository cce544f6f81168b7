package security

import (
	"fmt"
	"time"

	"millrace/internal/api/health"
	"millrace/node/internal/core"
)

// expiring is a Transport with a certificate that expires.
type expiring interface{ Expires() time.Time }

// PeerListener stands for the inter-broker certificate among the names of listeners, which are in upper case.
const PeerListener = "peer"

// EachCertificate calls use with the expiry of each listener's certificate, and of the peer certificate.
func EachCertificate(c *core.Config, use func(listener string, end time.Time)) {
	for i := range c.Listeners {
		if t, ok := c.Listeners[i].Transport.(expiring); ok {
			use(c.Listeners[i].Name, t.Expires())
		}
	}
	if t, ok := c.PeerTransport.(expiring); ok {
		use(PeerListener, t.Expires())
	}
}

// certificateWarningPeriod is how long before its expiry a certificate is reported.
const certificateWarningPeriod = 14 * 24 * time.Hour

// DescribeCertificate returns a sentence about a certificate's expiry, and whether that calls for a warning.
func DescribeCertificate(listener string, end, now time.Time) (text string, expiring bool) {
	which := "the certificate of the listener " + listener
	if listener == PeerListener {
		which = "the peer certificate"
	}
	return fmt.Sprintf("%s is valid until %s", which, end.UTC().Format(time.DateTime)), end.Sub(now) < certificateWarningPeriod
}

func certificateProblems(c *core.Config, now time.Time) (all []health.Problem) {
	EachCertificate(c, func(listener string, end time.Time) {
		if text, expiring := DescribeCertificate(listener, end, now); expiring {
			all = append(all, health.CertificateExpiring.Problem(health.OnBroker(c.NodeID), fmt.Sprintf("on broker %d, %s", c.NodeID, text)))
		}
	})
	return all
}

func certificateMetrics(c *core.Config) []core.Metric {
	m := core.Metric{Name: "millrace_certificate_end_seconds", Kind: core.MetricGauge,
		Help: "Expiry of the listener's certificate, in Unix seconds. The listener peer is the inter-broker certificate."}
	EachCertificate(c, func(listener string, end time.Time) {
		m.Samples = append(m.Samples, core.Sample{Labels: [][2]string{{"listener", listener}}, Value: float64(end.Unix())})
	})
	return []core.Metric{m}
}
