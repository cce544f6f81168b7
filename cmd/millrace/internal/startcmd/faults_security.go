package startcmd

import (
	"errors"
	"fmt"
	"os"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/testkit/testcluster"
)

// clientSecurity is what a client needs to connect to a test cluster with TLS or SASL.
type clientSecurity struct {
	Protocol  string `json:"protocol"`
	Mechanism string `json:"mechanism,omitempty"`
	Username  string `json:"username,omitempty"`
	Password  string `json:"password,omitempty"`
	CAFile    string `json:"caFile,omitempty"`
}

// clientSecurity returns nil for a plaintext cluster. The CA's file lasts until cleanUp.
func (t *testSetup) clientSecurity(c *testcluster.Cluster) (*clientSecurity, error) {
	asked := t.faults.security
	if asked == (testcluster.Security{}) {
		return nil, nil
	}
	s := &clientSecurity{Protocol: asked.Protocol().String(), Mechanism: asked.SASL}
	if asked.SASL != "" {
		s.Username, s.Password = testcluster.Username, testcluster.Password
	}
	if !asked.TLS {
		return s, nil
	}
	file, err := os.CreateTemp("", "millrace-ca-*.pem")
	if err != nil {
		return nil, fmt.Errorf("write the CA certificate: %w", err)
	}
	s.CAFile = cli.AbsPath(file.Name())
	t.release = append(t.release, func() { os.Remove(s.CAFile) })
	_, err = file.Write(c.CA())
	return s, errors.Join(err, file.Close())
}

// String formats the settings under librdkafka's names.
func (s *clientSecurity) String() string {
	text := "security.protocol=" + s.Protocol
	if s.Mechanism != "" {
		text += fmt.Sprintf(" sasl.mechanism=%s sasl.username=%s sasl.password=%s", s.Mechanism, s.Username, s.Password)
	}
	if s.CAFile != "" {
		text += " ssl.ca.location=" + s.CAFile
	}
	return text
}
