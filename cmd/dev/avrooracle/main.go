package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
)

const differencesShown = 5

func main() {
	count := flag.Int("pairs", 20_000, "how many pairs to compare")
	seed := flag.Uint64("seed", 1, "the seed of the generator")
	onlyJars := flag.Bool("jars", false, "print the directory of Apache Avro's jars, and exit")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	jars, err := fetchJars(ctx)
	if err == nil && *onlyJars {
		fmt.Println(jars)
	} else if err == nil {
		err = run(ctx, jars, *seed, *count)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "avrooracle:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, jars string, seed uint64, count int) error {
	if count < 1 {
		return fmt.Errorf("--pairs is %d, and must be at least 1", count)
	}
	pairs := make([]pair, count)
	for i := range pairs {
		pairs[i] = generatePair(seed, uint64(i))
	}
	verdicts, err := askJava(ctx, jars, pairs)
	if err != nil {
		return err
	}
	differences, outcomes := 0, map[string]int{}
	for i, p := range pairs {
		tally(outcomes, verdicts[i])
		if text := difference(p, askMillrace(p), verdicts[i]); text != "" {
			if differences++; differences <= differencesShown {
				fmt.Printf("pair %d (stored: %t)\n%s\n\n", i, p.Stored, text)
			}
		}
	}
	rare := report(outcomes, count)
	fmt.Printf("%d pairs from seed %d: %d differences\n", count, seed, differences)
	switch {
	case differences > 0:
		return fmt.Errorf("%d pairs differ from Apache Avro", differences)
	case len(rare) > 0:
		return fmt.Errorf("the generator produced too few cases of: %s", strings.Join(rare, ", "))
	}
	return nil
}

func tally(outcomes map[string]int, v verdict) {
	bothParsed := true
	for _, result := range []parseResult{v.Old, v.New} {
		if result.Refusal == "" {
			outcomes["schemas accepted"]++
		} else {
			outcomes["schemas refused"]++
			bothParsed = false
		}
	}
	if !bothParsed {
		return
	}
	for _, found := range []string{v.Backward, v.Forward} {
		if found == "" {
			outcomes["checks compatible"]++
		} else {
			outcomes["checks incompatible"]++
		}
		for kind := range strings.FieldsSeq(found) {
			outcomes[kind]++
		}
	}
}

// report prints how often Java gave each outcome, and returns those below their share of the number of pairs.
func report(outcomes map[string]int, pairs int) (rare []string) {
	for _, o := range []struct {
		name     string
		perMille int
	}{
		{"schemas accepted", 1000}, {"schemas refused", 100}, {"checks compatible", 300}, {"checks incompatible", 300},
		{"TYPE_MISMATCH", 5}, {"NAME_MISMATCH", 5}, {"FIXED_SIZE_MISMATCH", 5}, {"MISSING_ENUM_SYMBOLS", 5},
		{"MISSING_UNION_BRANCH", 5}, {"READER_FIELD_MISSING_DEFAULT_VALUE", 5}, {"AMBIGUOUS_FIELD_ALIAS", 5},
	} {
		fmt.Printf("%7d %s\n", outcomes[o.name], o.name)
		if outcomes[o.name] < pairs*o.perMille/1000 {
			rare = append(rare, o.name)
		}
	}
	return rare
}
