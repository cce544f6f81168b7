package backup

import (
	"fmt"
	"reflect"
	"testing"

	"millrace/node/internal/buckets"
	"millrace/node/schemas"
)

// registryWith returns a registry whose ids 1, 2 and so on stand for one schema for each letter.
func registryWith(t *testing.T, letters string) *schemas.Image {
	t.Helper()
	image, offset := new(schemas.Image), int64(0)
	for _, letter := range letters {
		content := schemas.Content{Type: schemas.Avro, Text: fmt.Sprintf(`{"type":"fixed","name":"%c","size":1}`, letter)}
		_, records, err := image.Register(string(letter), schemas.Candidate{Content: content})
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range records {
			image = image.Apply(offset, r)
			offset++
		}
	}
	return image
}

func TestCheckUses(t *testing.T) {
	saved := registryWith(t, "abc")
	uses := []schemaUse{{saved.Schema(schemas.DefaultContext, 2), "-value"}}
	skipped := registryWith(t, "a")
	skipped = skipped.Apply(100, skipped.RaiseID(schemas.AllContexts, 1000)[0])
	for _, c := range []struct {
		name string
		here *schemas.Image
		want schemaCheck
	}{
		{"the same registry", saved, schemaCheck{}},
		{"only unused ids differ", registryWith(t, "xby"), schemaCheck{}},
		{"the id has another schema", registryWith(t, "ax"), schemaCheck{conflicting: []string{"2"}}},
		{"the id would be assigned next", registryWith(t, "a"), schemaCheck{absent: []string{"2"}, reserve: 2}},
		{"the id was skipped", skipped, schemaCheck{absent: []string{"2"}}},
	} {
		if got := checkUses(uses, c.here, "orders"); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestAssignedIDs(t *testing.T) {
	claims := buckets.History{{Cluster: "older"}, {Cluster: "prod"}, {Cluster: "first"}, {Cluster: "first"}, {Cluster: "prod"}, {Cluster: "this"}}
	for _, c := range []struct {
		name   string
		claims buckets.History
		want   int32
	}{
		{"the first restore", claims[:2], 7},
		{"one cluster was restored before", claims[:4], 100_007},
		{"this one has claimed the bucket already", claims, 100_007},
	} {
		if got := assignedIDs(7, c.claims.Successors("prod", "this")); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}
