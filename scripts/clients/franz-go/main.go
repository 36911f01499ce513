// franz-go: a client in pure Go.
package main

import (
	"context"
	"maps"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/clients/protocol"
)

func main() {
	protocol.Run(map[string]func(protocol.Parameters){
		"produce":   produce,
		"feed":      feed,
		"read":      performReads,
		"transform": transform,
		"consume":   consume,
	})
}

func produce(p protocol.Parameters) {
	codecs := map[string]kgo.CompressionCodec{
		"none":   kgo.NoCompression(),
		"gzip":   kgo.GzipCompression(),
		"snappy": kgo.SnappyCompression(),
		"lz4":    kgo.Lz4Compression(),
		"zstd":   kgo.ZstdCompression(),
	}
	client := connect(p,
		kgo.ProducerBatchCompression(codecs[p.Codec]),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(20*time.Millisecond),
	)
	lines := p.Lines()
	for number, line := range lines {
		record := &kgo.Record{Topic: p.Topic, Partition: int32(number) % p.Partitions, Value: line}
		client.Produce(context.Background(), record, func(_ *kgo.Record, err error) { protocol.Must(err) })
	}
	protocol.Must(client.Flush(context.Background()))
	client.Close()
	protocol.Say("done", map[string]any{"count": len(lines)})
}

func feed(p protocol.Parameters) {
	client := connect(p, kgo.AllowAutoTopicCreation(), kgo.ProducerLinger(5*time.Millisecond))
	count := protocol.EachFed(func(key, value []byte) {
		record := &kgo.Record{Topic: p.Topic, Key: key, Value: value}
		client.Produce(context.Background(), record, func(_ *kgo.Record, err error) { protocol.Must(err) })
	})
	protocol.Must(client.Flush(context.Background()))
	client.Close()
	protocol.Say("done", map[string]any{"count": count})
}

func consume(p protocol.Parameters) {
	isManual := p.Commit == "manual"
	start := kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())
	var client *kgo.Client
	if p.Group == nil {
		offsets := map[int32]kgo.Offset{}
		for partition := range p.Partitions {
			offsets[partition] = kgo.NewOffset().AtStart()
		}
		client = connect(p, start, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{p.Topic: offsets}))
		protocol.SayPartitions("assigned", slices.Collect(maps.Keys(offsets))...)
	} else {
		balancer := kgo.RangeBalancer()
		if p.Strategy != "eager" {
			balancer = kgo.CooperativeStickyBalancer()
		}
		told := func(event string) func(context.Context, *kgo.Client, map[string][]int32) {
			return func(ctx context.Context, client *kgo.Client, topics map[string][]int32) {
				if event == "revoked" && client != nil {
					_ = client.CommitUncommittedOffsets(ctx)
				}
				protocol.SayPartitions(event, topics[p.Topic]...)
			}
		}
		options := []kgo.Opt{
			start,
			kgo.ConsumerGroup(*p.Group),
			kgo.ConsumeTopics(p.Topic),
			kgo.Balancers(balancer),
			kgo.SessionTimeout(time.Duration(p.SessionMs) * time.Millisecond),
			kgo.RebalanceTimeout(10 * time.Second),
			kgo.HeartbeatInterval(500 * time.Millisecond),
			kgo.AutoCommitInterval(500 * time.Millisecond),
			kgo.BlockRebalanceOnPoll(),
			kgo.OnPartitionsAssigned(told("assigned")),
			kgo.OnPartitionsRevoked(told("revoked")),
			kgo.OnPartitionsLost(told("lost")),
		}
		if p.Strategy == "consumer" {
			options = append(options, kgo.ServerSideBalancer())
		}
		if isManual {
			options = append(options, kgo.DisableAutoCommit())
		}
		client = connect(p, options...)
	}
	stopping, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	for stopping.Err() == nil {
		fetches := client.PollRecords(stopping, 2000)
		fetches.EachError(func(_ string, _ int32, err error) {
			if stopping.Err() == nil {
				protocol.SayError(err)
			}
		})
		sayRecords(fetches.Records())
		if isManual && p.Group != nil {
			if err := client.CommitUncommittedOffsets(context.Background()); err != nil {
				protocol.SayError(err)
			}
		}
		client.AllowRebalance()
	}
	client.CloseAllowingRebalance()
	protocol.Say("left", map[string]any{})
}

func connect(p protocol.Parameters, options ...kgo.Opt) *kgo.Client {
	options = append(options, securityOptions(p.Security)...)
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(p.Bootstrap, ",")...), kgo.FetchMaxWait(200*time.Millisecond))...)
	protocol.Must(err)
	return client
}

func sayRecords(records []*kgo.Record) {
	for _, record := range records {
		protocol.SayRecord(record.Partition, record.Offset, record.Key, record.Value)
	}
	protocol.Flush()
}
