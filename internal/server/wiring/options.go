package wiring

import (
	"log/slog"

	"millrace/node"
	"millrace/node/host"
	"millrace/node/host/machine"
)

// Options are the fields of millrace.Options that decide what is opened. That type documents them.
type Options struct {
	Dir          string
	Disk         host.Disk
	Listen       string
	Properties   map[string]string
	Log          *slog.Logger
	Memory       int64
	Certificates Certificates

	// checkMounts is node.Config.CheckMounts. OpenHost sets it.
	checkMounts func() (obstacle string, err error)
}

// Certificates has the fields of millrace.Certificates, which converts to it.
type Certificates struct {
	Certificate, Key string
	Authority        string
	Read             func(name string) ([]byte, error)
}

// Open adds to c what a node cannot open through the host interface. The plain settings of c must be filled in.
func (o *Options) Open(c *node.Config, h host.Host) (err error) {
	c.SchemaDecoder, c.CheckMounts = (&schemaDecoder{memory: o.Memory}).parse, o.checkMounts
	if c.Listeners, err = o.listeners(h); err != nil {
		return err
	}
	if err := o.openBuckets(c, h); err != nil {
		return err
	}
	if err := o.openTables(c, h); err != nil {
		return err
	}
	files := machine.Certificates{Certificate: o.Certificates.Certificate, Key: o.Certificates.Key, Authority: o.Certificates.Authority}
	if files == (machine.Certificates{}) {
		return nil
	}
	c.PeerTransport, err = machine.NewPeerTransport(h, machine.PeerTLS{
		Files: files, Read: o.Certificates.Read, AllowPlaintext: c.PeerTransition.Plaintext, CheckIssuers: separateFrom(c.Listeners),
	})
	return err
}
