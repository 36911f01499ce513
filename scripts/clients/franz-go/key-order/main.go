// franz-go with its defaults. test/verify/key-order/programs.ts describes the arguments and the lines.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var background = context.Background()

func main() {
	verb, topic, rest := os.Args[1], os.Args[3], os.Args[4:]
	seeds := kgo.SeedBrokers(strings.Split(os.Args[2], ",")...)
	switch {
	case verb == "consume":
		consume(seeds, topic, rest[0], rest[1], rest[2], rest[3])
	case rest[0] == "":
		produce(open(seeds, kgo.DefaultProduceTopic(topic)))
	default:
		transact(open(seeds, kgo.DefaultProduceTopic(topic), kgo.TransactionalID(rest[0])))
	}
}

func open(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(options...)
	if err != nil {
		panic(err)
	}
	return client
}

func input() chan string {
	lines := make(chan string, 1<<20)
	go func() {
		for scanner := bufio.NewScanner(os.Stdin); scanner.Scan(); {
			lines <- scanner.Text()
		}
	}()
	fmt.Println("ready")
	return lines
}

func recordOf(line string) *kgo.Record {
	key, value, _ := strings.Cut(line, " ")
	return kgo.KeyStringRecord(key, value)
}

func report(line string, err error) {
	if err == nil {
		fmt.Println("acknowledged", line)
	} else {
		fmt.Println("failed", line, err)
	}
}

func produce(client *kgo.Client) {
	for line := range input() {
		client.Produce(background, recordOf(line), func(_ *kgo.Record, err error) { report(line, err) })
	}
}

func transact(client *kgo.Client) {
	waiting := input()
	var lines []string
	for count := 1; ; count++ {
		for len(lines) == 0 || len(waiting) > 0 {
			lines = append(lines, <-waiting)
		}
		if err := client.BeginTransaction(); err != nil {
			panic(err)
		}
		var records []*kgo.Record
		for _, line := range lines {
			records = append(records, recordOf(line))
		}
		err := client.ProduceSync(background, records...).FirstErr()
		commits := err == nil && count%5 != 0
		if ending := client.EndTransaction(background, kgo.TransactionEndTry(commits)); ending != nil {
			panic(ending)
		}
		if commits || err != nil {
			for _, line := range lines {
				report(line, err)
			}
			lines = nil
		}
	}
}

func consume(seeds kgo.Opt, topic, group, protocol, start, napMs string) {
	options := []kgo.Opt{seeds, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted())}
	if protocol == "consumer" {
		options = append(options, kgo.ServerSideBalancer())
	}
	if start == "latest" {
		options = append(options, kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	}
	client := open(options...)
	nap, _ := strconv.Atoi(napMs)
	for {
		client.PollFetches(background).EachRecord(func(record *kgo.Record) {
			if string(record.Value) == "nap" {
				time.Sleep(time.Duration(nap) * time.Millisecond)
			}
			fmt.Printf("read %s %s %d %d\n", record.Key, record.Value, record.Partition, record.Offset)
		})
	}
}
