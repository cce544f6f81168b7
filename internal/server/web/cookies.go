package web

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"millrace/internal/server/web/endpoint"
)

const (
	// cookieBytes is the size of one part. Browsers drop a cookie of more than 4,096 bytes.
	cookieBytes = 3800
	// maxCookieParts has room for the most groups that a user may have, and fits maxHeaderBytes.
	maxCookieParts = 12
)

// splitCookie stores a base64 text of any size. A long one is divided among the cookies NAME, NAME_1 and so on, and the first
// then begins with their number and a dot.
type splitCookie struct{ name, path string }

func (c splitCookie) partName(i int) string {
	if i == 0 {
		return c.name
	}
	return c.name + "_" + strconv.Itoa(i)
}

func (c splitCookie) setPart(w http.ResponseWriter, r *http.Request, i int, value string, maxAge int) {
	http.SetCookie(w, &http.Cookie{Name: c.partName(i), Value: value, Path: endpoint.PathPrefix(r) + c.path, MaxAge: maxAge,
		HttpOnly: true, SameSite: http.SameSiteStrictMode, Secure: endpoint.HTTPS(r)})
}

func (c splitCookie) set(w http.ResponseWriter, r *http.Request, text string, lifetime time.Duration) error {
	parts := (len(text) + cookieBytes - 1) / cookieBytes
	if parts > maxCookieParts {
		return fmt.Errorf("the session needs %d bytes of cookies, and the limit is %d: the user has too many groups", len(text), maxCookieParts*cookieBytes)
	}
	for i := range parts {
		value := text[i*cookieBytes : min(len(text), (i+1)*cookieBytes)]
		if i == 0 && parts > 1 {
			value = strconv.Itoa(parts) + "." + value
		}
		c.setPart(w, r, i, value, int(lifetime.Seconds()))
	}
	return nil
}

// get returns the texts of a request. There are several if cookies of different paths have the name. One that lacks a part is
// returned incomplete, and fails its authentication.
func (c splitCookie) get(r *http.Request) (texts []string) {
	const maxTexts = 4
	all := r.CookiesNamed(c.name)
	for _, first := range all[:min(len(all), maxTexts)] {
		count, text, split := strings.Cut(first.Value, ".")
		if !split {
			texts = append(texts, first.Value)
			continue
		}
		parts, _ := strconv.Atoi(count)
		for i := 1; i < min(parts, maxCookieParts); i++ {
			if part, err := r.Cookie(c.partName(i)); err == nil {
				text += part.Value
			}
		}
		texts = append(texts, text)
	}
	return texts
}

func (c splitCookie) clear(w http.ResponseWriter, r *http.Request) {
	for i := range maxCookieParts {
		if i == 0 || len(r.CookiesNamed(c.partName(i))) > 0 {
			c.setPart(w, r, i, "", -1)
		}
	}
}
