package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/clients/protocol"
)

const txnOffsetCommit = 28

// killer kills the process between TxnOffsetCommit and EndTxn of its next transaction, after SIGHUP.
type killer struct{ isDoomed *atomic.Bool }

func (k killer) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == txnOffsetCommit && k.isDoomed.Load() {
		protocol.Must(syscall.Kill(os.Getpid(), syscall.SIGKILL))
	}
}

// transform writes the squares of numbers: see ../lib/client.ts.
func transform(p protocol.Parameters) {
	isDoomed := new(atomic.Bool)
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, syscall.SIGHUP)
	go func() {
		<-hangup
		isDoomed.Store(true)
	}()
	session, err := kgo.NewGroupTransactSession(
		kgo.SeedBrokers(strings.Split(p.Bootstrap, ",")...),
		kgo.TransactionalID(p.TransactionalId),
		kgo.ConsumerGroup(*p.Group),
		kgo.ConsumeTopics(p.Topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(200*time.Millisecond),
		kgo.SessionTimeout(time.Duration(p.SessionMs)*time.Millisecond),
		kgo.HeartbeatInterval(500*time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.WithHooks(killer{isDoomed}),
	)
	protocol.Must(err)
	stopping, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	for transactions := 1; stopping.Err() == nil; {
		records := session.PollRecords(stopping, p.RecordsMax).Records()
		if len(records) == 0 {
			continue
		}
		protocol.Must(session.Begin())
		hasFailed := false
		for _, record := range records {
			number, err := strconv.ParseInt(string(record.Value), 10, 64)
			protocol.Must(err)
			square := []byte(strconv.FormatInt(number*number, 10))
			produced := &kgo.Record{Topic: p.Output, Partition: record.Partition, Key: record.Value, Value: square}
			session.Produce(context.Background(), produced, func(_ *kgo.Record, err error) {
				if err != nil {
					fmt.Fprintln(os.Stderr, "aborts after", err)
					hasFailed = true
				}
			})
		}
		protocol.Must(session.Client().Flush(context.Background()))
		isAborted := transactions%p.AbortEach == 0
		transactions++
		_, err = session.End(context.Background(), kgo.TransactionEndTry(!hasFailed && !isAborted))
		protocol.Must(err)
	}
	session.Close()
}
