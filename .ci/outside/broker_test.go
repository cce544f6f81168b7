package main

import (
	"net"
	"testing"
	"testing/synctest"

	"millrace/millracetest"
)

func TestBroker(t *testing.T) {
	broker := millracetest.New(t)
	broker.Topic("orders", 3)
	broker.Kill()
	broker.Start()
	conn, err := net.Dial("tcp", broker.Addr())
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
}

func TestCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := millracetest.NewCluster(t, 3)
		cluster.Topic("orders", 1)
		cluster.Inject(millracetest.Rule{API: "Produce", Action: millracetest.DropResponse})
		old := cluster.Leader("orders", 0)
		cluster.PowerOff(old)
		if cluster.Leader("orders", 0) == old {
			t.Errorf("broker %d still leads after its power failure", old)
		}
	})
}
