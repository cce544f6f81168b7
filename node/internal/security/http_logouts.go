package security

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

const (
	// logoutDocuments, followed by a digest of a user's name, holds that user's logouts.
	logoutDocuments = "http/logouts/"
	// The limits keep the documents below 8 MB, and one user from using the space of others.
	maxLogoutsPerUser = 16
	maxLogoutUsers    = 5000
	// maxPruned limits the documents of other users that one logout deletes.
	maxPruned = 32
	// logoutGrace is how long an entry outlives its session, for brokers whose clocks are behind.
	logoutGrace   = time.Hour
	logoutTimeout = 5 * time.Second
)

// logouts are the ended sessions of one user. Times are Unix milliseconds.
type logouts struct {
	Sessions []endedSession `json:"sessions"`
	// Before ends all sessions that were issued earlier. It covers the entries that Sessions had no room for.
	Before int64 `json:"before,omitempty"`
	// Expires is when the last of the ended sessions expires.
	Expires int64 `json:"expires"`
}

type endedSession struct {
	ID      string `json:"id"`
	Issued  int64  `json:"issued"`
	Expires int64  `json:"expires"`
}

func logoutKey(user string) string {
	digest := sha256.Sum256([]byte(user))
	return fmt.Sprintf("%s%x", logoutDocuments, digest[:16])
}

// loggedOut reports whether a login is a session that has been ended.
func loggedOut(image *catalog.Image, l *Login) bool {
	if l.session == "" {
		return false
	}
	var d logouts
	image.Document(logoutKey(l.identity.User), &d)
	return l.issued < d.Before || slices.ContainsFunc(d.Sessions, func(e endedSession) bool { return e.ID == l.session })
}

// add records a session, and drops those that expired before stale.
func (d *logouts) add(ended endedSession, stale int64) {
	d.Sessions = append(slices.DeleteFunc(d.Sessions, func(e endedSession) bool { return e.Expires < stale }), ended)
	d.Expires = max(d.Expires, ended.Expires)
	if len(d.Sessions) > maxLogoutsPerUser {
		d.Before = max(d.Before, d.Sessions[0].Issued+1)
		d.Sessions = d.Sessions[1:]
	}
}

// logoutCommand returns the change that ends a session. It also deletes documents whose sessions have all expired.
func logoutCommand(image *catalog.Image, l *Login, now time.Time) (catalog.Command, error) {
	own, stale := logoutKey(l.identity.User), now.Add(-logoutGrace).UnixMilli()
	var commands []catalog.Command
	others := 0
	image.Documents.From(ordered.String(logoutDocuments), func(key ordered.String, _ *catalog.Document) bool {
		name := string(key)
		if name == own || !strings.HasPrefix(name, logoutDocuments) {
			return name == own
		}
		var d struct{ Expires int64 }
		version := image.Document(name, &d)
		if d.Expires < stale && len(commands) < maxPruned {
			commands = append(commands, catalog.SetDocument{Key: name, Version: version})
		} else {
			others++
		}
		return true
	})
	if others >= maxLogoutUsers {
		return nil, fmt.Errorf("the cluster already holds the logouts of %d users, which is its limit", others)
	}
	var d logouts
	version := image.Document(own, &d)
	d.add(endedSession{l.session, l.issued, l.identity.Expires.UnixMilli()}, stale)
	return catalog.Atomic{Commands: append(commands, catalog.NewDocument(own, version, d))}, nil
}

// LogOut ends the session of an unsealed login on all brokers. After an error, the session may still be valid.
func (s *Service) LogOut(l *Login) error {
	b := s.broker
	for deadline := b.Host.Clock.Now().Add(logoutTimeout); ; {
		image, err := b.Latest()
		if err != nil {
			return err
		}
		command, err := logoutCommand(image, l, b.Store.AgreedWall())
		if err != nil {
			return err
		}
		result := b.Store.Change(command, deadline)
		if result.Error == wire.ErrNone {
			b.AwaitApplied(result.Index, b.Host.Clock.Now().Add(core.ApplyTimeout))
		}
		if result.Error != catalog.Conflict || b.Host.Clock.Now() >= deadline {
			return core.ResultError(result)
		}
	}
}
