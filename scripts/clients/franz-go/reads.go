package main

import (
	"bufio"
	"context"
	"fmt"
	"hash/crc32"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/clients/protocol"
)

const readTimeout = 10 * time.Second

type span struct {
	first int64
	count int
}

type reader struct {
	level     string
	partition int32
}

// performReads performs the reads on stdin (see test/verify/transactions/reads.ts). Each must end before the log does.
func performReads(p protocol.Parameters) {
	requested := map[reader][]span{}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		var r reader
		var q span
		_, err := fmt.Sscan(lines.Text(), &r.level, &r.partition, &q.first, &q.count)
		protocol.Must(err)
		requested[r] = append(requested[r], q)
	}
	var all sync.WaitGroup
	for r, spans := range requested {
		all.Add(1)
		go func() {
			defer all.Done()
			_, err := os.Stdout.WriteString(r.perform(p, spans))
			protocol.Must(err)
		}()
	}
	all.Wait()
}

func (r reader) perform(p protocol.Parameters, spans []span) string {
	level := kgo.ReadUncommitted()
	if r.level == "read_committed" {
		level = kgo.ReadCommitted()
	}
	start := map[int32]kgo.Offset{r.partition: kgo.NewOffset().At(spans[0].first)}
	client := connect(p,
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{p.Topic: start}),
		kgo.FetchIsolationLevel(level),
		// A read takes several fetches.
		kgo.FetchMaxPartitionBytes(20_000),
	)
	defer client.Close()
	var results strings.Builder
	for _, q := range spans {
		from := map[int32]kgo.EpochOffset{r.partition: {Epoch: -1, Offset: q.first}}
		client.SetOffsets(map[string]map[int32]kgo.EpochOffset{p.Topic: from})
		found, last, checksum := read(client, q.count)
		fmt.Fprintf(&results, "%s %d %d %d: %d to %d, %d\n", r.level, r.partition, q.first, q.count, found, last, checksum)
	}
	return results.String()
}

func read(client *kgo.Client, count int) (found int, last int64, checksum uint32) {
	last = -1
	timed, cancel := context.WithTimeout(context.Background(), readTimeout)
	defer cancel()
	for found < count && timed.Err() == nil {
		for _, record := range client.PollRecords(timed, count-found).Records() {
			found++
			last = record.Offset
			text := fmt.Appendf(nil, "%d %s %s", record.Offset, record.Key, record.Value)
			checksum = crc32.Update(checksum, crc32.IEEETable, text)
		}
	}
	return found, last, checksum
}
