// Package protocol gives the clients' programs in Go their parameters, and the output that protocol.mjs describes.
package protocol

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"sync"
)

// Parameters are described in client.ts.
type Parameters struct {
	Bootstrap  string
	Topic      string
	Codec      string
	File       string
	Partitions int32
	Idempotent bool
	Group      *string
	Strategy   string
	Commit     string
	SessionMs  int
	Security   *Security
	// Only transform uses the following fields.
	Output          string
	TransactionalId string
	RecordsMax      int
	AbortEach       int
}

var out = struct {
	sync.Mutex
	*bufio.Writer
}{Writer: bufio.NewWriterSize(os.Stdout, 1<<20)}

// Run calls the verb that the command line names.
func Run(verbs map[string]func(Parameters)) {
	var p Parameters
	Must(json.Unmarshal([]byte(os.Args[2]), &p))
	verb, isKnown := verbs[os.Args[1]]
	if !isKnown {
		Must(fmt.Errorf("not a verb: %s", os.Args[1]))
	}
	verb(p)
}

// Lines returns the values that the verb produce sends.
func (p Parameters) Lines() [][]byte {
	file, err := os.ReadFile(p.File)
	Must(err)
	return bytes.Split(bytes.TrimSuffix(file, []byte("\n")), []byte("\n"))
}

// EachFed passes on what comes on stdin: lines of a key, a space and a value. It returns their number.
func EachFed(send func(key, value []byte)) int {
	lines := bufio.NewScanner(os.Stdin)
	count := 0
	for ; lines.Scan(); count++ {
		key, value, _ := bytes.Cut(bytes.Clone(lines.Bytes()), []byte(" "))
		send(key, value)
	}
	Must(lines.Err())
	return count
}

func Say(event string, details map[string]any) {
	details["event"] = event
	line, err := json.Marshal(details)
	Must(err)
	out.Lock()
	defer out.Unlock()
	out.Write(append(line, '\n'))
	Must(out.Flush())
}

func SayPartitions(event string, partitions ...int32) {
	Say(event, map[string]any{"partitions": append([]int32{}, partitions...)})
}

func SayError(err error) {
	Say("error", map[string]any{"message": err.Error()})
}

// SayRecord only fills a buffer. Call Flush before the record's offset can be committed.
func SayRecord(partition int32, offset int64, key, value []byte) {
	out.Lock()
	defer out.Unlock()
	fmt.Fprintf(out, "%d %d ", partition, offset)
	if len(key) > 0 {
		fmt.Fprintf(out, "%s ", key)
	}
	fmt.Fprintf(out, "%s\n", value)
}

func Flush() {
	out.Lock()
	defer out.Unlock()
	Must(out.Flush())
}

func Must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
