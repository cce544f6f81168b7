package claimrule

import (
	"encoding/json"
	"testing"
)

func TestRules(t *testing.T) {
	const token = `{"hd":"example.com","scp":"read write","name":"a or b","roles":["x","auth0|1"],"none":[],"acct":0,
		"yes":true,"no":false,"quoted":"false","empty":"","object":{"a":1},"large":9007199254740993}`
	var claims map[string]any
	if err := json.Unmarshal([]byte(token), &claims); err != nil {
		t.Fatal(err)
	}
	for want, rules := range map[bool][]string{
		true: {
			"", "hd", "hd=example.com", "hd=a, example.com", "scp=write", `name="a or b"`, "roles=auth0|1", "acct=0",
			"yes=true", "no=false", "object", "absent?=x", "acct?=0", "absent and no or hd and yes", "yes or no and no",
		},
		false: {
			"absent", "hd=example", "hd=Example.com", "scp=rea", "name=a", "roles=y", "none", "no", "quoted", "empty",
			"object=a", "acct?=1", "none?=x", "hd and absent", "no or absent", "large=9007199254740992",
		},
	} {
		for _, text := range rules {
			r, err := Parse(text)
			if err != nil {
				t.Fatalf("%s: got %v, want a rule", text, err)
			}
			if err := r.Check(func(name string) any { return claims[name] }); (err == nil) != want {
				t.Errorf("%s: got the error %v, want admitted to be %t", text, err, want)
			}
		}
	}
}

func TestMalformedRules(t *testing.T) {
	for _, text := range []string{
		"a=", "=b", "a=b or", "or a=b", "a=b c=d", "a=b,c=d", "a=b;c=d", "a = b", "a!=b", "a==b", "(a or b) and c",
		`a="b`, `a=""`, "a=*", "a=b,", "a=b && c", "a=b or or c", "a?", "a='b'", `{"a":"b"}`,
	} {
		if r, err := Parse(text); err == nil {
			t.Errorf("%s: got %+v, want an error", text, r.alternatives)
		}
	}
}
