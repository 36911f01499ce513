// Sends a record inside a span of the OpenTelemetry SDK, and prints all spans once its handler and a worker's have
// ended.
import * as api from '@opentelemetry/api'
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node'
import { connect, traceWithOpenTelemetry } from 'millrace/client'

const exporter = new InMemorySpanExporter()
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register()
traceWithOpenTelemetry(api)
const tracer = api.trace.getTracer('shop')

const log = await connect({ bootstrap: process.argv[2] })
const topic = await log.topic('traced', { partitions: 1 })
const handled = ['consume', 'work'].map(
  (call) =>
    new Promise((resolve) => {
      log[call]({ group: call, topics: ['traced'] }, async () => {
        await new Promise(setImmediate)
        tracer.startSpan('query').end()
        resolve()
      })
    }),
)
await tracer.startActiveSpan('checkout', (span) => topic.send({ value: 'an order' }).finally(() => span.end()))
await Promise.all(handled)
await log.close()

const spans = exporter.getFinishedSpans()
const nameOf = (context) => spans.find((span) => span.spanContext().spanId === context?.spanId)?.name ?? 'nothing'
const traceCount = new Set(spans.map((span) => span.spanContext().traceId)).size
const links = spans.map((span) => `${span.name} in ${nameOf(span.parentSpanContext)}`).sort()
console.log(JSON.stringify({ traceCount, links }))
