package trial

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
)

func featureNames(p *Plan) (names []string) {
	for _, f := range p.features() {
		names = append(names, f.name)
	}
	return names
}

const campaignSeeds = 2000

func TestEveryPairMeets(t *testing.T) {
	met := make(map[string]bool)
	for seed := range uint64(campaignSeeds) {
		p := Draw(seed)
		has := featureNames(p)
		if err := CheckFeatures(p.Nodes, has...); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		for _, name := range chooseFeatures(seed, p.Nodes, nil) {
			if !slices.Contains(has, name) {
				t.Fatalf("seed %d draws %s, but its plan has only %q", seed, name, has)
			}
		}
		for _, pair := range Pairs(has) {
			met[pair] = true
		}
	}
	for _, pair := range Pairs(Features()) {
		if !met[pair] {
			t.Errorf("no plan of %d has %s", campaignSeeds, pair)
		}
	}
}

// TestEveryPairMeetsInOtherRanges estimates each pair's frequency, and from that the share of all ranges of seeds that
// lack some pair.
func TestEveryPairMeetsInOtherRanges(t *testing.T) {
	const ranges, limit = 25, 0.002
	counts := make(map[string]int)
	for seed := range uint64(ranges * campaignSeeds) {
		for _, pair := range Pairs(chooseFeatures(seed, drawClusterSize(seed, nil), nil)) {
			counts[pair]++
		}
	}
	pairs, risk := Pairs(Features()), 0.0
	for _, pair := range pairs {
		risk += math.Exp(-float64(counts[pair]) / ranges)
	}
	rarest := slices.MinFunc(pairs, func(a, b string) int { return counts[a] - counts[b] })
	t.Logf("%s is the rarest pair, with %d plans of %d", rarest, counts[rarest]/ranges, campaignSeeds)
	if risk > limit {
		t.Errorf("a range lacks some pair with probability %.4f, want at most %v", risk, limit)
	}
}

func TestAFifthOfSeedsHaveFourToSevenBrokers(t *testing.T) {
	counts := make([]int, 8)
	for seed := range uint64(campaignSeeds) {
		counts[drawClusterSize(seed, nil)]++
	}
	share := float64(counts[4]+counts[5]+counts[6]+counts[7]) / campaignSeeds
	if math.Abs(share-0.2) > 0.03 || slices.Contains(counts[4:], 0) {
		t.Errorf("got %v seeds by cluster size, want a fifth spread over 4 to 7", counts)
	}
}

func TestRequiredFeaturesAreInThePlan(t *testing.T) {
	for seed, pair := range Pairs(append(Features(), MajorityLoss)) {
		a, b, _ := strings.Cut(pair, " + ")
		p := Generate(uint64(seed), 0, a, b)
		has := featureNames(p)
		if err := CheckFeatures(p.Nodes, has...); err != nil || !slices.Contains(has, a) || !slices.Contains(has, b) {
			t.Errorf("seed %d: got %q (error: %v), want %s", seed, has, err, pair)
		}
	}
}

// TestPageOfFeatures keeps the manual's tables equal to those in features.go.
func TestPageOfFeatures(t *testing.T) {
	const path = "../../docs/simulation-plans.md"
	var drawn, excluded strings.Builder
	for _, f := range features {
		var needs []string
		if f.cluster {
			needs = append(needs, "3 brokers")
		}
		if f.in != nil {
			fmt.Fprintf(&drawn, "\n| %s | %.0f%% | %s |", f.name, 100*f.chance, strings.Join(needs, ", "))
		}
	}
	for _, x := range exclusions {
		fmt.Fprintf(&excluded, "\n| %s | %s | %s |", x.feature, strings.Join(x.others, ", "), x.reason)
	}
	checkTable(t, path, "| feature | probability | needs |", drawn.String())
	checkTable(t, path, "| feature | never with | reason |", excluded.String())
}

// checkTable compares the rows of a table in the manual with want, or with -update replaces them.
func checkTable(t *testing.T, path, header, want string) {
	t.Helper()
	header += "\n|---|---|---|"
	page := readPage(t, path)
	_, rest, found := strings.Cut(page, header)
	got, _, _ := strings.Cut(rest, "\n\n")
	if *update && found {
		if err := os.WriteFile(path, []byte(strings.Replace(page, header+got, header+want, 1)), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if got != want {
		t.Errorf("the manual has%s\nwant%s\nrun go test ./sim/trial -run PageOf -update", got, want)
	}
}
