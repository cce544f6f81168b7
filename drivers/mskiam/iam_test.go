package mskiam

import (
	"encoding/binary"
	"io"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/clientconfig"
)

func TestIAMSignsWithStaticKeys(t *testing.T) {
	t.Setenv("AWS_REGION", "eu-west-1")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	c, err := clientconfig.Parse(map[string]string{
		"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "AWS_MSK_IAM", "sasl.username": "TESTKEY", "sasl.password": "test-secret",
		"sasl.jaas.config":                   "software.amazon.msk.auth.iam.IAMLoginModule required;",
		"sasl.client.callback.handler.class": "software.amazon.msk.auth.iam.IAMClientCallbackHandler",
	})
	if err != nil {
		t.Fatal(err)
	}
	mock, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer mock.Close()
	received := make(chan string, 3)
	go func() {
		conn, err := mock.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		for _, response := range []kmsg.Response{
			&kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: 36, MaxVersion: 2}}},
			&kmsg.SASLHandshakeResponse{},
			&kmsg.SASLAuthenticateResponse{Version: 1, SASLAuthBytes: []byte("{}"), SessionLifetimeMillis: 60000},
		} {
			var size uint32
			if binary.Read(conn, binary.BigEndian, &size) != nil {
				return
			}
			request, _ := io.ReadAll(io.LimitReader(conn, int64(size)))
			received <- string(request)
			body := response.AppendTo(make([]byte, 4))
			conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
		}
	}()
	conn, lifetime, err := c.Dial(mock.Addr().String(), mock.Addr().String(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	if lifetime != time.Minute {
		t.Errorf("got a session of %v, want one minute", lifetime)
	}
	got := <-received + <-received + <-received
	want := `(?s)AWS_MSK_IAM.*kafka-cluster:Connect.*TESTKEY/\d{8}/eu-west-1/kafka-cluster/.*"x-amz-signature":"[0-9a-f]{64}"`
	if !regexp.MustCompile(want).MatchString(got) || strings.Contains(got, "test-secret") {
		t.Errorf("the broker got %q, want %s without the secret", got, want)
	}
}
