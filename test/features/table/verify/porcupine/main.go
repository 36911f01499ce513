// Has Porcupine judge the history of a table, one key at a time.
//
//	porcupine HISTORY.json
//
// The file has a list of operations for each key. The output has the verdict on each key: Ok, Illegal or Unknown. For
// an illegal key, HISTORY.json.KEY.html shows how far a linearization gets.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

const timeout = time.Minute

func main() {
	path := os.Args[1]
	text, err := os.ReadFile(path)
	exitOn(err)
	var byKey map[string][]operation
	exitOn(json.Unmarshal(text, &byKey))

	verdicts := map[string]porcupine.CheckResult{}
	for key, operations := range byKey {
		verdicts[key] = judge(operations, fmt.Sprintf("%s.%s.html", path, key))
	}
	exitOn(json.NewEncoder(os.Stdout).Encode(verdicts))
}

func judge(operations []operation, picturePath string) porcupine.CheckResult {
	history := make([]porcupine.Operation, len(operations))
	for i, each := range operations {
		history[i] = porcupine.Operation{ClientId: each.Client, Input: each, Call: each.CallNs, Return: each.ReturnNs}
	}
	verdict, info := porcupine.CheckOperationsVerbose(model, history, timeout)
	if verdict == porcupine.Illegal {
		exitOn(porcupine.VisualizePath(model, info, picturePath))
	}
	return verdict
}

func exitOn(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
