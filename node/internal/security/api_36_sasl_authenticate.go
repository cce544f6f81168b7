package security

import (
	"encoding/binary"
	"fmt"
	"time"

	"millrace/net/server"
	"millrace/net/wire"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/core"
)

// saslTooLate is Kafka's message for a client that is already authenticated.
const saslTooLate = "SaslAuthenticate request received after successful authentication"

// saslAuthenticate processes one SASL token.
//
// Versions: 1 returns the session lifetime.
func (s *Service) saslAuthenticate(c *core.Request, q *wire.SaslAuthenticateRequest) core.SecondStage {
	a := wire.NewSaslAuthenticateResponse()
	a.ErrorMessage = new(string) // as in Kafka
	if sessionOf(c.Client) == nil || sessionOf(c.Client).exchange == nil {
		a.ErrorCode, a.ErrorMessage = wire.ErrIllegalSaslState, core.NullString(saslTooLate)
		return respond(c, a)
	}
	done := s.saslStep(c.Connection, c.Client, q.AuthBytes)
	if done.failure != "" {
		a.ErrorCode, a.ErrorMessage = wire.ErrSaslAuthenticationFailed, core.NullString(done.failure)
		return s.rejectClient(c, a)
	}
	a.AuthBytes, a.SessionLifetimeMs = done.challenge, done.lifetime.Milliseconds()
	return respond(c, a)
}

// delayFailure delays the response to failed authentication, to slow down guessing. It runs in the write task.
func (s *Service) delayFailure() {
	ms := config.Layers{Static: s.broker.Static}.Int("connection.failed.authentication.delay.ms")
	s.broker.Host.Clock.Sleep(time.Duration(ms) * time.Millisecond)
}

// HandleToken implements core.SASLSession; see saslHandshake.
func (a *saslSession) HandleToken(k *core.Client, r server.Request) (server.Finisher, error) {
	if !a.raw { // a regular request whose API key happens to be server.Token
		return nil, fmt.Errorf("API key %d is not served", r.Key)
	}
	if err := a.Admit(wire.KeySaslAuthenticate); err != nil {
		return nil, err
	}
	return &rawResponse{a.service, r.Frame, a.service.saslStep(r.Connection, k, r.Frame.Bytes())}, nil
}

// rawResponse is the response to a raw token. After a failure the connection closes without one.
type rawResponse struct {
	service *Service
	frame   *host.Buffer
	saslResult
}

func (a *rawResponse) Finish(host.Waiter) server.Response {
	if a.failure != "" {
		a.service.delayFailure()
		return server.Response{Close: true}
	}
	size := binary.BigEndian.AppendUint32(nil, uint32(len(a.challenge)))
	return server.Response{Parts: []host.Part{{Bytes: append(size, a.challenge...)}}}
}

func (a *rawResponse) Drop() {}
func (a *rawResponse) Done() { a.frame.Release() }
