// Serializes and deserializes with franz-go's sr, by the schemas that the registry returns. clients.ts describes the tasks.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"

	"github.com/bufbuild/protocompile"
	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
)

type task struct {
	Type                       sr.SchemaType
	Topic, Name, Money, Schema string
	Value                      json.RawMessage
	Bytes                      []byte
}

type order struct {
	Item  string `avro:"item" json:"item"`
	Note  string `avro:"note" json:"note,omitempty"`
	Price struct {
		Cents int `avro:"cents" json:"cents"`
	} `avro:"price" json:"price"`
}

var (
	ctx      = context.Background()
	registry = must(sr.NewClient(sr.URLs(os.Args[1])))
	header   sr.ConfluentHeader
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func referenced(schema sr.Schema) string {
	reference := schema.References[0]
	return must(registry.SchemaByVersion(ctx, reference.Subject, reference.Version)).Schema.Schema
}

func avroOf(schema sr.Schema) avro.Schema {
	cache := &avro.SchemaCache{}
	must(avro.ParseWithCache(referenced(schema), "", cache))
	return must(avro.ParseWithCache(schema.Schema, "", cache))
}

func messageOf(schema sr.Schema, index int) proto.Message {
	files := map[string]string{"main": schema.Schema, schema.References[0].Name: referenced(schema)}
	compiler := protocompile.Compiler{Resolver: &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(files)}}
	return dynamicpb.NewMessage(must(compiler.Compile(ctx, "main"))[0].Messages().Get(index))
}

func write(t task) []byte {
	money := must(registry.CreateSchema(ctx, t.Topic+"-money", sr.Schema{Schema: t.Money, Type: t.Type}))
	references := []sr.SchemaReference{{Name: t.Name, Subject: money.Subject, Version: money.Version}}
	made := must(registry.CreateSchema(ctx, t.Topic+"-value", sr.Schema{Schema: t.Schema, Type: t.Type, References: references}))
	payload, index := []byte(t.Value), []int(nil)
	switch t.Type {
	case sr.TypeAvro:
		var value order
		check(json.Unmarshal(t.Value, &value))
		payload = must(avro.Marshal(avroOf(made.Schema), value))
	case sr.TypeProtobuf:
		message := messageOf(made.Schema, 0)
		check(protojson.Unmarshal(t.Value, message))
		payload, index = must(proto.Marshal(message)), []int{0}
	}
	return append(must(header.AppendEncode(nil, made.ID, index)), payload...)
}

func read(t task) json.RawMessage {
	id, payload, err := header.DecodeID(t.Bytes)
	check(err)
	switch schema := must(registry.SchemaByID(ctx, id)); schema.Type {
	case sr.TypeAvro:
		var value order
		check(avro.Unmarshal(avroOf(schema), payload, &value))
		return must(json.Marshal(value))
	case sr.TypeProtobuf:
		index, payload, err := header.DecodeIndex(payload, 1)
		check(err)
		message := messageOf(schema, index[0])
		check(proto.Unmarshal(payload, message))
		return must(protojson.Marshal(message))
	}
	return payload
}

func run(t task) (result any) {
	defer func() {
		if failure := recover(); failure != nil {
			result = map[string]string{"error": fmt.Sprint(failure)}
		}
	}()
	if t.Bytes != nil {
		return read(t)
	}
	return map[string][]byte{"bytes": write(t)}
}

func main() {
	var tasks []task
	check(json.NewDecoder(os.Stdin).Decode(&tasks))
	var results []any
	for _, each := range tasks {
		results = append(results, run(each))
	}
	check(json.NewEncoder(os.Stdout).Encode(results))
}
