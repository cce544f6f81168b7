package groupcmd

import (
	"fmt"
	"testing"
)

func TestParseResetPlan(t *testing.T) {
	for _, text := range []string{
		"g,t,0,", "partition,topic,note\n0,t,5,6", "offset,partition,note\n5,0,t", "topic,partition,offset,lag\nt,0,5,1",
		"", "t,0", "t,0,x", "t,0,1\nt,0,2", "g2,t,0,1", "t,0,-1", "t;0;1,5", "t,0,1\ntopic,partition,offset", "t,0,1.2E+10",
	} {
		if wanted, err := parsePlan(text, "g"); err == nil {
			t.Errorf("%q is taken for %v", text, wanted)
		}
	}
}

func TestResetPlanAsSpreadsheetsSaveIt(t *testing.T) {
	for _, text := range []string{
		"t,0,5\nt,1,7",
		" t , 0 , 5 \n\nt,1,7\n",
		`"t","0","5"` + "\r\n" + `"t", "1", "7"` + "\r\n",
		"t;0;5\n;;\nt;1;7\n",
		"sep=;\r\nTopic;Partition;Offset\r\n\"t\";0;5\r\nt;1;7\r\n",
		"t\t0\t5\nt\t1\t7\n",
		"group,topic,partition,offset\n\"a,b\",t,0,5\nother,t,0,9\n\"a,b\",t,1,7\n",
		"t,0,5,\nt,1,7,\n",
		"a,b;t;0;5;;\na,b;t;1;7;;\n",
		"partition,topic,offset,\n0,t,5,\n1,t,7,\n",
		"topic,offset,partition\nt,5,0\nt,7,1\n",
		"name,partition,position\nt,0,5\nt,1,7\n",
		"NEW-OFFSET;Partition;Topic;Consumer group\n5;0;t;a,b\n9;0;t;other\n7;1;t;a,b\n",
		"a,b;t;0;5\na,b;t;1;7\n",
	} {
		if got, err := parsePlan(text, "a,b"); err != nil || fmt.Sprint(got) != "map[t:map[0:5 1:7]]" {
			t.Errorf("%q: got %v and %v, want offsets 5 and 7 of t", text, got, err)
		}
	}
}
