//go:build linux

package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"millrace/cmd/internal/broker"
	"millrace/internal/auth/authority"
	"millrace/net/ports"
)

// encrypted are the loads of pair --tls. They go to a listener for clients that speak TLS.
var encrypted = []pairLoad{
	{"p1k", "produce 1 KiB, 1 partition, TLS", 50_000, func(l *load) { l.records = 600_000 }},
	{"p1k12", "produce 1 KiB, 12 partitions, TLS", 50_000, func(l *load) { l.records, l.partitions = 600_000, 12 }},
	{"c1k", "consume 1 KiB, 1 partition, TLS", 0, func(l *load) { l.kind, l.records = "consume", 600_000 }},
	{"pwide", "produce 1 KiB, 16 KiB batches, 1,000 partitions, TLS", 20_000, wideBatches},
	{"cwide", "consume 1 KiB, 1,000 partitions, TLS", 0, wideRead},
	{"new", "new connections, TLS", 0, func(l *load) { l.kind, l.clients, l.duration = "connect", 8, 5*time.Second }},
	{"again", "new connections that go on with a session, TLS", 0, func(l *load) {
		l.kind, l.clients, l.duration, l.resume = "connect", 8, 5*time.Second, true
	}},
}

// certificates are what brokers show in a comparison, and who signed it.
type certificates struct {
	keystore string // the broker's key and certificate, as PEM
	caFile   string
	trust    *tls.Config
}

func makeCertificates(dir string) (*certificates, error) {
	now := time.Now()
	end := now.Add(30 * 24 * time.Hour)
	signer, own, err := authority.New("bench", now, end)
	if err != nil {
		return nil, err
	}
	server, err := signer.Issue(authority.Request{Name: "broker", Hosts: []string{"127.0.0.1"}, From: now.Add(-time.Hour), To: end})
	if err != nil {
		return nil, err
	}
	c := &certificates{keystore: filepath.Join(dir, "server.pem"), caFile: filepath.Join(dir, "ca.pem")}
	if c.trust, err = trusting(own.Certificate); err != nil {
		return nil, err
	}
	return c, errors.Join(os.WriteFile(c.caFile, own.Certificate, 0o600), os.WriteFile(c.keystore, append(server.Key, server.Certificate...), 0o600))
}

// trusting is the configuration of clients that know the authority.
func trusting(pem []byte) (*tls.Config, error) {
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, errors.New("the CA file contains no certificate")
	}
	return &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}, nil
}

// settings are the same for Millrace and Kafka.
func (c *certificates) settings() []string {
	return []string{"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENTS:SSL", "ssl.keystore.type=PEM", "ssl.keystore.location=" + c.keystore}
}

// line gives the command line of a Millrace a port for TLS beside the one of --listen.
func (c *certificates) line(what string) string {
	if what == "kafka" {
		return what
	}
	what = strings.Replace(what, " --advertise {advertise}", "", 1)
	what = strings.Replace(what, " --listen {listen}", " --override listeners=PLAINTEXT://{listen},CLIENTS://{secure}", 1)
	for _, s := range c.settings() {
		what += " --override " + s
	}
	return what
}

// secure gives each broker its port for TLS.
func (c *certificates) secure(brokers []*broker.Broker) error {
	free, err := ports.Addresses(len(brokers))
	for i := range free {
		brokers[i].Secure = free[i]
	}
	return err
}

// aim makes a load use the brokers' ports for TLS.
func (c *certificates) aim(l *load, brokers []*broker.Broker) {
	l.brokers, l.tls, l.caFile = nil, c.trust, c.caFile
	for _, b := range brokers {
		l.brokers = append(l.brokers, b.Secure)
	}
}

// connect opens connections one after the other in each client: the handshake, one request, one answer, the end.
func (l load) connect(ctx context.Context) (result, error) {
	if l.tls == nil {
		return result{}, errors.New("new connections are measured over TLS: set -authority to the CA certificate file")
	}
	var r result
	opened := make([]int64, l.clients)
	resumed := make([]int64, l.clients)
	errs := make([]error, l.clients)
	err := l.measured(&r, func() (int64, error) {
		end := time.Now().Add(l.duration)
		var all sync.WaitGroup
		for i := range l.clients {
			config := l.tls.Clone()
			if l.resume {
				config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
			}
			all.Go(func() {
				for {
					again, err := connectOnce(ctx, l.brokers[0], config)
					if again {
						resumed[i]++
					}
					opened[i]++
					errs[i] = err
					if err != nil || time.Now().After(end) {
						return
					}
				}
			})
		}
		all.Wait()
		return 0, errors.Join(append(errs, ctx.Err())...)
	})
	if err != nil {
		return r, err
	}
	again := int64(0)
	for i := range opened {
		r.Records += opened[i]
		again += resumed[i]
	}
	r.ConnectionsPerSecond = float64(r.Records) / r.Seconds
	r.CPUMsPerConnection = r.CPUSec * 1000 / float64(r.Records)
	r.ResumedPercent = 100 * float64(again) / float64(r.Records)
	return r, nil
}

// connectOnce also says whether the handshake went on with a session of an earlier connection.
func connectOnce(ctx context.Context, addr string, config *tls.Config) (resumed bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	dialled, err := (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return false, err
	}
	c := dialled.(*tls.Conn)
	defer c.Close()
	if err := versions(c); err != nil { // tickets for later sessions come before the answer
		return false, fmt.Errorf("first response over TLS: %w", err)
	}
	return c.ConnectionState().DidResume, nil
}
