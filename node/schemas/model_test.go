package schemas

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

type modelVersion struct {
	text    string
	id      int32
	deleted bool
}

// model is the registry as plain maps, beside the log and the image under test.
type model struct {
	subjects map[string]map[int32]modelVersion
	texts    map[key]string // every id ever assigned
	log      []Record
	image    *Image
}

var modelSubjects = []string{"a", "b", ":.x:a"}

func (m *model) write(records []Record) {
	for _, r := range records {
		m.image = m.image.Apply(int64(len(m.log)), r)
		m.log = append(m.log, r)
	}
}

func (m *model) register(t *rapid.T) {
	subject, text := rapid.SampledFrom(modelSubjects).Draw(t, "subject"), fmt.Sprint(rapid.IntRange(0, 5).Draw(t, "text"))
	v, records, err := m.image.Register(subject, Candidate{Type: Avro, Text: text})
	if err != nil {
		t.Fatalf("Register: %v, want success", err)
	}
	m.write(records)
	id := key{name: ContextOf(subject), number: v.ID}
	if earlier, ok := m.texts[id]; ok && earlier != text {
		t.Fatalf("id %v is assigned to %q, want it to stay with %q", id, text, earlier)
	}
	m.texts[id] = text
	want := int32(1)
	for number := range int32(200) {
		if old, ok := m.subjects[subject][number]; ok && old.text == text && !old.deleted {
			want = number
			break
		} else if ok {
			want = number + 1
		}
	}
	if v.Number != want {
		t.Fatalf("version %d, want %d", v.Number, want)
	}
	m.subjects[subject][want] = modelVersion{text, v.ID, false}
}

func (m *model) delete(t *rapid.T) {
	subject, permanent := rapid.SampledFrom(modelSubjects).Draw(t, "subject"), rapid.Bool().Draw(t, "permanent")
	only := rapid.Int32Range(0, 3).Draw(t, "version") // 0 is the whole subject
	var chosen, live []int32
	for number := range int32(200) {
		if v, ok := m.subjects[subject][number]; ok && (only == 0 || only == number) {
			chosen = append(chosen, number)
			if !v.deleted {
				live = append(live, number)
			}
		}
	}
	_, records, err := m.image.DeleteSubject(subject, permanent)
	if only > 0 {
		_, records, err = m.image.DeleteVersion(subject, only, permanent)
	}
	if want := len(chosen) > 0 && permanent == (len(live) == 0); (err == nil) != want {
		t.Fatalf("deletion: error %v, want success %v", err, want)
	} else if !want {
		return
	}
	m.write(records)
	for _, number := range chosen {
		v := m.subjects[subject][number]
		m.subjects[subject][number] = modelVersion{v.text, v.id, true}
		if permanent {
			delete(m.subjects[subject], number)
		}
	}
}

// compact cleans a prefix of the log, and replays the rest.
func (m *model) compact(t *rapid.T) {
	old, end := m.log, rapid.IntRange(0, len(m.log)).Draw(t, "end")
	m.log, m.image = nil, &Image{}
	for i, r := range old {
		sameKey := func(later Record) bool { return string(later.Key) == string(r.Key) }
		if i >= end || (r.Value != nil && !slices.ContainsFunc(old[i+1:end], sameKey)) {
			m.write([]Record{r})
		}
	}
}

func (m *model) check(t *rapid.T) {
	for _, subject := range modelSubjects {
		got := map[int32]modelVersion{}
		for _, v := range m.image.Versions(subject, true) {
			got[v.Number] = modelVersion{m.image.Find(subject, v.ID).Text, v.ID, v.Deleted}
		}
		if want := m.subjects[subject]; fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("subject %s has %v, want %v", subject, got, want)
		}
	}
}

func TestAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &model{subjects: map[string]map[int32]modelVersion{}, texts: map[key]string{}, image: &Image{}}
		for _, subject := range modelSubjects {
			m.subjects[subject] = map[int32]modelVersion{}
		}
		t.Repeat(map[string]func(*rapid.T){"register": m.register, "delete": m.delete, "delete again": m.delete, "compact": m.compact, "": m.check})
	})
}
