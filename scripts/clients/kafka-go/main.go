// kafka-go: a client in pure Go. Its Writer and Reader keep their default settings unless a test needs another.
package main

import (
	"context"
	"fmt"
	"os/signal"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/segmentio/kafka-go"

	"millrace/clients/protocol"
)

func main() {
	protocol.Run(map[string]func(protocol.Parameters){"produce": produce, "feed": feed, "consume": consume})
}

func produce(p protocol.Parameters) {
	writer := newWriter(p)
	protocol.Must(writer.Compression.UnmarshalText([]byte(p.Codec)))
	var messages []kafka.Message
	for _, line := range p.Lines() {
		messages = append(messages, kafka.Message{Value: line})
	}
	protocol.Must(writer.WriteMessages(context.Background(), messages...))
	protocol.Must(writer.Close())
	protocol.Say("done", map[string]any{"count": len(messages)})
}

func feed(p protocol.Parameters) {
	writer := newWriter(p)
	writer.AllowAutoTopicCreation = true
	writer.Balancer = &kafka.Hash{}
	writer.Async = true
	writer.Completion = func(_ []kafka.Message, err error) { protocol.Must(err) }
	count := protocol.EachFed(func(key, value []byte) {
		protocol.Must(writer.WriteMessages(context.Background(), kafka.Message{Key: key, Value: value}))
	})
	protocol.Must(writer.Close())
	protocol.Say("done", map[string]any{"count": count})
}

func newWriter(p protocol.Parameters) *kafka.Writer {
	return &kafka.Writer{
		Addr:      kafka.TCP(strings.Split(p.Bootstrap, ",")...),
		Topic:     p.Topic,
		Transport: transport(p.Security),
		// By default it waits for no acknowledgement, and so learns of no error.
		RequiredAcks: kafka.RequireAll,
	}
}

func consume(p protocol.Parameters) {
	stopping, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	config := kafka.ReaderConfig{
		Brokers: strings.Split(p.Bootstrap, ","),
		Topic:   p.Topic,
		Dialer:  dialer(p.Security),
		// A member rejoins only when its fetches have returned. The default of 10 s would outlast the tests' sessions.
		MaxWait:     500 * time.Millisecond,
		ErrorLogger: kafka.LoggerFunc(func(format string, values ...any) { protocol.SayError(fmt.Errorf(format, values...)) }),
	}
	if p.Group == nil {
		var reading sync.WaitGroup
		for partition := range p.Partitions {
			own := config
			own.Partition = int(partition)
			protocol.SayPartitions("assigned", partition)
			reading.Go(func() { read(stopping, own, false) })
		}
		reading.Wait()
	} else {
		config.GroupID = *p.Group
		config.SessionTimeout = time.Duration(p.SessionMs) * time.Millisecond
		config.HeartbeatInterval = 500 * time.Millisecond
		config.Logger = &assignment{}
		if p.Commit == "auto" {
			config.CommitInterval = time.Second
		}
		read(stopping, config, p.Commit == "manual")
	}
	protocol.Say("left", map[string]any{})
}

func read(stopping context.Context, config kafka.ReaderConfig, isManual bool) {
	reader := kafka.NewReader(config)
	next := reader.ReadMessage
	if isManual {
		next = reader.FetchMessage
	}
	for stopping.Err() == nil {
		message, err := next(stopping)
		if err == nil {
			protocol.SayRecord(int32(message.Partition), message.Offset, message.Key, message.Value)
			protocol.Flush()
			if isManual {
				err = reader.CommitMessages(context.Background(), message)
			}
		}
		if err != nil && stopping.Err() == nil {
			protocol.SayError(err)
		}
	}
	protocol.Must(reader.Close())
}

// assignment follows a Reader's log, which alone tells its partitions.
type assignment struct {
	sync.Mutex
	partitions []int32
}

var partitionInLog = regexp.MustCompile(`partition:(\d+)`)

func (a *assignment) Printf(format string, values ...any) {
	a.Lock()
	defer a.Unlock()
	switch {
	case strings.HasPrefix(format, "subscribed to topics and partitions"):
		for _, found := range partitionInLog.FindAllStringSubmatch(fmt.Sprintf(format, values...), -1) {
			partition, err := strconv.Atoi(found[1])
			protocol.Must(err)
			a.partitions = append(a.partitions, int32(partition))
		}
		protocol.SayPartitions("assigned", a.partitions...)
	case strings.HasPrefix(format, "stopped commit for group"):
		protocol.SayPartitions("revoked", a.partitions...)
		a.partitions = nil
	}
}
