package security

import (
	"time"

	"millrace/node/internal/core"
)

// expiring is a Transport with a certificate that expires.
type expiring interface{ Expires() time.Time }

// EachCertificate calls use with the expiry of each listener's certificate.
func EachCertificate(listeners []core.Listener, use func(l *core.Listener, end time.Time)) {
	for i := range listeners {
		l := &listeners[i]
		if t, ok := l.Transport.(expiring); ok {
			use(l, t.Expires())
		}
	}
}

func certificateMetrics(listeners []core.Listener) []core.Metric {
	m := core.Metric{Name: "millrace_certificate_end_seconds", Help: "Expiry of the listener's certificate, in Unix seconds.", Kind: core.MetricGauge}
	EachCertificate(listeners, func(l *core.Listener, end time.Time) {
		m.Samples = append(m.Samples, core.Sample{Labels: [][2]string{{"listener", l.Name}}, Value: float64(end.Unix())})
	})
	return []core.Metric{m}
}
