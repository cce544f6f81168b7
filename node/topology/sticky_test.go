package topology

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func drawMembers(t *rapid.T, previous map[string]Assignment) []Member {
	var members []Member
	for _, id := range rapid.SliceOfNDistinct(rapid.IntRange(0, 11), 1, 8, rapid.ID).Draw(t, "members") {
		m := Member{ID: fmt.Sprint("m", id), Process: fmt.Sprint("p", id%5), Tags: map[string]string{"zone": fmt.Sprint(id % 5 % 3)}}
		m.Previous = previous[m.ID]
		if rapid.Bool().Draw(t, "reports") {
			m.Offsets = []TaskOffset{{Task{"0", rapid.Int32Range(-1, 9).Draw(t, "task")}, rapid.Int64().Draw(t, "offset")}}
		}
		members = append(members, m)
	}
	return members
}

func checkTargets(t *rapid.T, l *Layout, members []Member, o Options, targets []Assignment) {
	owners, processes, zones := map[Task]int{}, map[Task][]string{}, map[Task][]string{}
	var allProcesses, allZones []string
	var loads []int
	for i, target := range targets {
		for _, task := range target.Active {
			owners[task]++
		}
		for _, task := range slices.Concat(target.Active, target.Standby) {
			processes[task], zones[task] = append(processes[task], members[i].Process), append(zones[task], members[i].Tags["zone"])
		}
		allProcesses, allZones, loads = append(allProcesses, members[i].Process), append(allZones, members[i].Tags["zone"]), append(loads, len(target.Active))
	}
	if slices.Max(loads)-slices.Min(loads) > 1 {
		t.Fatalf("got %v active tasks, want a difference of at most one", loads)
	}
	distinct := func(names []string) int { return len(sortedSet(slices.Clone(names))) }
	for _, s := range l.Subtopologies {
		want := 1
		if s.Stateful {
			want = min(1+o.Standbys, distinct(allProcesses))
		}
		for p := range s.Tasks {
			task := Task{s.ID, p}
			if owners[task] != 1 || len(processes[task]) != want || distinct(processes[task]) != want {
				t.Fatalf("%v has %d owners and is in %v, want one owner and %d distinct processes", task, owners[task], processes[task], want)
			}
			if o.Tags != nil && distinct(zones[task]) != min(want, distinct(allZones)) {
				t.Fatalf("%v is in the zones %v, want it spread over %v", task, zones[task], allZones)
			}
			delete(processes, task)
		}
	}
	if len(processes) > 0 {
		t.Fatalf("tasks that do not exist are assigned: %v", processes)
	}
}

func TestAssignProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		previous := map[string]Assignment{}
		for range 3 {
			l, total := &Layout{}, 0
			for i, n := range rapid.SliceOfN(rapid.Int32Range(1, 8), 1, 3).Draw(t, "tasks") {
				l.Subtopologies, total = append(l.Subtopologies, Subtopology{ID: fmt.Sprint(i), Tasks: n, Stateful: i != 1}), total+int(n)
			}
			o := Options{Standbys: rapid.IntRange(0, 3).Draw(t, "standbys"), Tags: rapid.SampledFrom([][]string{nil, {"zone"}}).Draw(t, "tags")}
			members := drawMembers(t, previous)
			targets := l.Assign(members, o)
			checkTargets(t, l, members, o, targets)
			slices.Reverse(members)
			slices.Reverse(targets)
			if got := l.Assign(members, o); !reflect.DeepEqual(got, targets) {
				t.Fatalf("with the members reversed: got %v, want %v", got, targets)
			}
			clear(previous)
			for i := range members {
				m := &members[i]
				had := slices.DeleteFunc(slices.Clone(m.Previous.Active), func(task Task) bool {
					s := l.Subtopology(task.Subtopology)
					return s == nil || task.Partition >= s.Tasks
				})
				want := min(len(had), total/len(members))
				if kept := slices.DeleteFunc(had, func(task Task) bool { return !slices.Contains(targets[i].Active, task) }); len(kept) < want {
					t.Fatalf("%s keeps %v of %v, want at least %d", m.ID, kept, m.Previous.Active, want)
				}
				m.Previous, previous[m.ID] = targets[i], targets[i]
			}
			for i, again := range l.Assign(members, o) {
				if !slices.Equal(again.Active, targets[i].Active) {
					t.Fatalf("without a change %s gets %v, want %v", members[i].ID, again.Active, targets[i].Active)
				}
			}
		}
	})
}

func TestMostCompleteCopyTakesOver(t *testing.T) {
	l, task := &Layout{Subtopologies: []Subtopology{{ID: "0", Tasks: 1, Stateful: true}}}, Task{"0", 0}
	standby := Assignment{Standby: []Task{task}}
	got := l.Assign([]Member{
		{ID: "a", Process: "a"},
		{ID: "b", Process: "b", Previous: standby, Offsets: []TaskOffset{{task, 5}}},
		{ID: "c", Process: "c", Previous: standby, Offsets: []TaskOffset{{task, 9}}},
	}, Options{Standbys: 1})
	if want := []Assignment{{}, standby, {Active: []Task{task}}}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestNewMemberGetsPartOfEachSubtopology(t *testing.T) {
	l := &Layout{Subtopologies: []Subtopology{{ID: "0", Tasks: 2}, {ID: "1", Tasks: 2}}}
	members := []Member{{ID: "a", Process: "a"}, {ID: "b", Process: "b"}}
	members[0].Previous = l.Assign(members[:1], Options{})[0]
	if got, want := l.Assign(members, Options{})[1].Active, []Task{{"0", 1}, {"1", 1}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
