package simtest_test

import (
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/sim"
	"millrace/sim/client"
)

// metadataFor returns the first broker's Metadata response for a client library.
func (x *configWorld) metadataFor(software string) *wire.MetadataResponse {
	c := client.New(x.h, client.Options{Name: "observer", Brokers: x.listens[:1]})
	defer c.Close()
	_, err := c.Do(x.listens[0], &wire.ApiVersionsRequest{
		ClientSoftwareName: software, ClientSoftwareVersion: "1", NodeId: -1,
	})
	x.must(err)
	q := wire.NewMetadataRequest()
	q.Topics = nil
	a, err := c.Do(x.listens[0], q)
	x.must(err)
	return a.(*wire.MetadataResponse)
}

// listsThird reports whether a client library sees broker 3.
func (x *configWorld) listsThird(software string) bool {
	isThird := func(b wire.MetadataResponseBroker) bool { return b.NodeId == 3 }
	return slices.ContainsFunc(x.metadataFor(software).Brokers, isThird)
}

// stopThird kills broker 3, and waits until it is fenced.
func (x *configWorld) stopThird() {
	x.brokers[2].Crash(sim.Kill)
	x.await("the broker is fenced", func() bool { return !x.listsThird("millrace") })
}

func (x *configWorld) restartThird() {
	x.boot(2)
	x.await("the broker is back", func() bool { return x.listsThird("millrace") })
}

func TestOnlyLibrdkafkaSeesAStoppedBrokerBriefly(t *testing.T) {
	err := runConfigWorld(3, nil, func(x *configWorld) {
		x.must(x.awaitBrokers())
		x.c.SetReplicas(3)
		x.must(x.createTopic("t", 6))
		x.stopThird()
		x.want(!x.listsThird("librdkafka"), "got the stopped broker in a cluster without transactions, want none")
		x.restartThird()
		x.newInstance(client.LibrdkafkaTransacts)
		for range 2 { // each stop has its own time
			x.stopThird()
			x.h.Clock.Sleep(20 * time.Second)
			for _, software := range []string{"librdkafka", "confluent-kafka-python", "rust-rdkafka"} {
				x.want(x.listsThird(software), "%s: got no stopped broker after 20 s, want it", software)
			}
			for _, software := range []string{"millrace", "kgo", "apache-kafka-java", "sarama"} {
				x.want(!x.listsThird(software), "%s: got the stopped broker, want only the live ones", software)
			}
			a := x.metadataFor("librdkafka")
			x.want(a.ControllerId != 3, "got the stopped broker as the controller, want another")
			for _, topic := range a.Topics {
				leads := func(p wire.MetadataResponsePartition) bool { return p.LeaderId == 3 }
				x.want(!slices.ContainsFunc(topic.Partitions, leads), "got the stopped broker as a leader of %s", *topic.Name)
			}
			x.h.Clock.Sleep(11 * time.Second)
			x.want(!x.listsThird("librdkafka"), "got the stopped broker after 31 s, want only the live ones")
			x.restartThird()
		}
	})
	if err != nil {
		t.Error(err)
	}
}

func TestAutomaticCreationOfACollidingNameHasKafkasCode(t *testing.T) {
	err := runConfigWorld(1, nil, func(x *configWorld) {
		x.must(x.createTopic("a.b", 1))
		for name, want := range map[string]wire.ErrorCode{
			"a_b": wire.ErrUnknownTopicOrPartition, "a b": wire.ErrInvalidTopicException,
		} {
			q := wire.NewMetadataRequest()
			q.AllowAutoTopicCreation, q.Topics = true, []wire.MetadataRequestTopic{{Name: &name}}
			x.wantCode(name, x.ask(x.c.Any(), q).(*wire.MetadataResponse).Topics[0].ErrorCode.Err(), want)
		}
	})
	if err != nil {
		t.Error(err)
	}
}
