// Sarama: a client in pure Go. It keeps its default settings, also its protocol version, unless a test needs another.
package main

import (
	"context"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/IBM/sarama"

	"millrace/clients/protocol"
)

func main() {
	protocol.Run(map[string]func(protocol.Parameters){"produce": produce, "feed": feed, "consume": consume})
}

func produce(p protocol.Parameters) {
	config := configure(p)
	protocol.Must(config.Producer.Compression.UnmarshalText([]byte(p.Codec)))
	withProducer(p, config, func(input chan<- *sarama.ProducerMessage) int {
		lines := p.Lines()
		for _, line := range lines {
			input <- &sarama.ProducerMessage{Topic: p.Topic, Value: sarama.ByteEncoder(line)}
		}
		return len(lines)
	})
}

func feed(p protocol.Parameters) {
	config := configure(p)
	config.Producer.RequiredAcks = sarama.WaitForAll
	if p.Idempotent {
		config.Producer.Idempotent = true
		config.Net.MaxOpenRequests = 1
	}
	withProducer(p, config, func(input chan<- *sarama.ProducerMessage) int {
		return protocol.EachFed(func(key, value []byte) {
			input <- &sarama.ProducerMessage{Topic: p.Topic, Key: sarama.ByteEncoder(key), Value: sarama.ByteEncoder(value)}
		})
	})
}

// withProducer exits at the first record that the producer gives up.
func withProducer(p protocol.Parameters, config *sarama.Config, send func(chan<- *sarama.ProducerMessage) int) {
	producer, err := sarama.NewAsyncProducer(strings.Split(p.Bootstrap, ","), config)
	protocol.Must(err)
	var watching sync.WaitGroup
	watching.Go(func() {
		for err := range producer.Errors() {
			protocol.Must(err)
		}
	})
	count := send(producer.Input())
	producer.AsyncClose()
	watching.Wait()
	protocol.Say("done", map[string]any{"count": count})
}

func consume(p protocol.Parameters) {
	stopping, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	if p.Group == nil {
		consumeAlone(stopping, p)
	} else {
		consumeInGroup(stopping, p)
	}
	protocol.Say("left", map[string]any{})
}

func consumeAlone(stopping context.Context, p protocol.Parameters) {
	consumer, err := sarama.NewConsumer(strings.Split(p.Bootstrap, ","), configure(p))
	protocol.Must(err)
	var reading sync.WaitGroup
	for partition := range p.Partitions {
		reader, err := consumer.ConsumePartition(p.Topic, partition, sarama.OffsetOldest)
		protocol.Must(err)
		context.AfterFunc(stopping, reader.AsyncClose)
		protocol.SayPartitions("assigned", partition)
		reading.Go(func() {
			for message := range reader.Messages() {
				sayRecord(message)
			}
		})
	}
	reading.Wait()
	protocol.Must(consumer.Close())
}

func consumeInGroup(stopping context.Context, p protocol.Parameters) {
	config := configure(p)
	config.Consumer.Return.Errors = true
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Enable = p.Commit == "auto"
	config.Consumer.Group.Session.Timeout = time.Duration(p.SessionMs) * time.Millisecond
	config.Consumer.Group.Heartbeat.Interval = 500 * time.Millisecond
	if p.Strategy == "cooperative" {
		config.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{sarama.NewBalanceStrategyCooperativeSticky()}
	}
	group, err := sarama.NewConsumerGroup(strings.Split(p.Bootstrap, ","), *p.Group, config)
	protocol.Must(err)
	go func() {
		for err := range group.Errors() {
			protocol.SayError(err)
		}
	}()
	for stopping.Err() == nil {
		if err := group.Consume(stopping, []string{p.Topic}, handler{isManual: p.Commit == "manual"}); err != nil {
			protocol.SayError(err)
		}
	}
	protocol.Must(group.Close())
}

type handler struct{ isManual bool }

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

// ConsumeClaim reports the assignment too, since a cooperative rebalance calls neither Setup nor Cleanup.
func (h handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	protocol.SayPartitions("assigned", claim.Partition())
	defer protocol.SayPartitions("revoked", claim.Partition())
	for message := range claim.Messages() {
		sayRecord(message)
		session.MarkMessage(message, "")
		if h.isManual && len(claim.Messages()) == 0 {
			session.Commit()
		}
	}
	return nil
}

func sayRecord(message *sarama.ConsumerMessage) {
	protocol.SayRecord(message.Partition, message.Offset, message.Key, message.Value)
	protocol.Flush()
}
