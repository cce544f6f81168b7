package registryclient

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"millrace/internal/format/schema"
	"millrace/internal/format/schema/formats"
	"millrace/node/schemas"
)

// Schema is a schema in the JSON of the API. Subject and Version are zero if it was found by its id, or is not registered.
type Schema struct {
	Subject    string              `json:"subject,omitempty"`
	Version    int32               `json:"version,omitempty"`
	ID         int32               `json:"id,omitempty"`
	GUID       string              `json:"guid,omitempty"`
	Type       schema.Type         `json:"schemaType,omitempty"`
	References []schemas.Reference `json:"references,omitempty"`
	Metadata   schemas.Document    `json:"metadata,omitempty"`
	RuleSet    schemas.Document    `json:"ruleSet,omitempty"`
	Text       string              `json:"schema"`
	Deleted    bool                `json:"deleted,omitempty"`
	// MixedIndexes is the result of schemas.Image.MixedIndexes.
	MixedIndexes bool `json:"mixedIndexes,omitempty"`
}

// Format returns the type, which the API omits for Avro.
func (s Schema) Format() schema.Type { return cmp.Or(s.Type, schema.Avro) }

// Versions finds the versions of subjects.
type Versions interface {
	// Version returns a version, which may be soft-deleted, or schemas.Latest, which is not.
	Version(ctx context.Context, subject string, version int32) (Schema, error)
}

// Segment escapes a subject for a path.
func Segment(subject string) string {
	if strings.Trim(subject, ".") == "" { // servers remove the segments . and ..
		return strings.ReplaceAll(subject, ".", "%2E")
	}
	return url.PathEscape(subject)
}

// VersionPath returns the path of a version, or of schemas.Latest.
func VersionPath(subject string, version int32) string {
	if version == schemas.Latest {
		return "/subjects/" + Segment(subject) + "/versions/latest"
	}
	return fmt.Sprintf("/subjects/%s/versions/%d", Segment(subject), version)
}

// ParseVersion parses a version's number, or "latest".
func ParseVersion(text string) (version int32, ok bool) {
	if text == "latest" {
		return schemas.Latest, true
	}
	n, err := strconv.ParseUint(text, 10, 31)
	return int32(n), err == nil && n > 0
}

// SplitVersion parses SUBJECT[:VERSION]. The default is schemas.Latest.
func SplitVersion(text string) (subject string, version int32) {
	if i := strings.LastIndexByte(text, ':'); i > 0 {
		if version, ok := ParseVersion(text[i+1:]); ok {
			return text[:i], version
		}
	}
	return text, schemas.Latest
}

// Version implements Versions.
func (c *Client) Version(ctx context.Context, subject string, version int32) (s Schema, err error) {
	path := VersionPath(subject, version)
	if version != schemas.Latest {
		path += "?deleted=true"
	}
	err = c.Get(ctx, path, &s)
	return s, err
}

// ByID returns the schema with an id. The subject selects the context, and may be "".
func (c *Client) ByID(ctx context.Context, id int32, subject string) (s Schema, err error) {
	path := fmt.Sprintf("/schemas/ids/%d", id)
	if subject != "" {
		path += "?subject=" + url.QueryEscape(subject)
	}
	err = c.Get(ctx, path, &s)
	s.ID = id
	return s, err
}

// Resolve implements Resolver. The references are qualified, because the response may not say in which context the schema is.
func (c *Client) Resolve(ctx context.Context, subject string, ref schemas.Ref) (s Schema, err error) {
	path := "/schemas/ids/"
	if ref.ByGUID {
		path = "/schemas/guids/"
	}
	s.ID = ref.ID
	err = c.WithGUIDs().Get(ctx, path+ref.String()+"?referenceFormat=qualified&subject="+url.QueryEscape(subject), &s)
	return s, err
}

// Ties implements Resolver. It knows only the subjects that the user may describe.
func (c *Client) Ties(ctx context.Context, subject string, s Schema) (bool, error) {
	ties := func(other string) bool { return schemas.SubjectTies(subject, other) }
	if ties(s.Subject) {
		return true, nil
	}
	var subjects []string
	err := c.Get(ctx, fmt.Sprintf("/schemas/ids/%d/subjects?deleted=true&subject=%s", s.ID, url.QueryEscape(subject)), &subjects)
	return slices.ContainsFunc(subjects, ties), err
}

// Register adds a schema to a subject, unless it has it already, and returns that version.
func (c *Client) Register(ctx context.Context, subject string, s Schema, normalize bool) (registered Schema, added bool, err error) {
	path, query := "/subjects/"+Segment(subject), ""
	if normalize {
		query = "?normalize=true"
	}
	// Only a look-up returns the version on every registry.
	err = c.Do(ctx, http.MethodPost, path+query, s, &registered)
	if err == nil && !c.isNamesake(registered.Subject, subject) {
		return registered, false, nil
	}
	if err = c.Do(ctx, http.MethodPost, path+"/versions"+query, s, nil); err == nil {
		err = c.Do(ctx, http.MethodPost, path+query, s, &registered)
	}
	return registered, true, err
}

// isNamesake reports whether the registry has responded with a subject of another context, because it lacks the wanted one.
func (c *Client) isNamesake(found, wanted string) bool {
	_, name := schemas.Split(found)
	return found != wanted && name == wanted && !strings.Contains(c.URL, "/contexts/")
}

// Parse parses a schema with its references. Those without a context are in that of s.Subject.
func Parse(ctx context.Context, from Versions, s Schema) (schema.Schema, error) {
	source := schema.Source{Text: s.Text, Stored: s.ID != 0 || s.GUID != ""}
	find := schemas.Finder(func(subject string, number int32) (*schemas.Version, error) {
		v, err := from.Version(ctx, subject, number)
		if err != nil {
			return nil, err
		}
		found := &schemas.Schema{Context: schemas.ContextOf(subject), Text: v.Text, References: v.References}
		return &schemas.Version{Subject: subject, Number: number, Schema: found}, nil
	})
	imports, err := find.Imports(schemas.ContextOf(s.Subject), s.References)
	if err != nil {
		return nil, err
	}
	for _, i := range imports {
		source.Imports = append(source.Imports, schema.Import{Name: i.Name, Text: i.Text, Fallback: i.Fallback})
	}
	return formats.Parse(s.Format(), source)
}
