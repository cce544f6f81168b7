package server

import (
	"errors"
	"time"

	"millrace/node/host"
)

// Adopted is the Connection.Listener of a connection from Adopt.
const Adopted = -1

// admitTimeout ends the wait for a registry that has stopped meanwhile.
const admitTimeout = 5 * time.Second

var (
	errCreationRate = errors.New("the client address has exceeded its connection_creation_rate quota")
	errNotAdmitted  = errors.New("a connection limit is reached, or the broker is stopping")
)

// Adopt serves an authenticated connection that no listener has accepted, under the server's limits. It takes over the
// connection, also when it returns an error.
func (s *Server) Adopt(conn host.Conn) error {
	if _, stopped := s.stopped.Try(); stopped {
		conn.Close()
		return errDraining
	}
	s.Numbers.Accepted.Add(1)
	if s.hold(conn) {
		return errCreationRate
	}
	if wait := s.pause(&s.adopted); wait > 0 {
		s.Numbers.Paced.Add(1)
		s.host.Clock.Sleep(wait)
	}
	admitted := host.NewFuture[bool](s.host.Tasks)
	s.events.Post(event{dialled: conn, listener: Adopted, admitted: admitted})
	if ok, _ := admitted.GetUntil(s.host.Clock.Now().Add(admitTimeout)); !ok {
		conn.Close()
		return errNotAdmitted
	}
	return nil
}

func (s *Server) listenerAt(index int) *Listener {
	if index == Adopted {
		return &s.adopted
	}
	return &s.listeners[index]
}

// Conn returns the transport's connection, so that the Handler can recognize one that it gave to Adopt. Only the server may read
// and send.
func (c *Connection) Conn() host.Conn { return c.conn }
