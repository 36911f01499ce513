// Is a response to acks=all ever sent before the fsync that covers its records has returned? It checks every response
// in a trace of the broker's system calls. Whether the disk honours an fsync is beyond what a trace can show.
//
//   npm run verify -- sync-order [--small]     needs strace
//
// A response names a partition and a base offset. The journal write with that batch has both in its table of entries,
// at the start of its pwritev, so each response depends on exactly one write. The batch is durable once an fdatasync of
// the same file, begun after that write returned, has returned 0. strace records the begin of a call before the kernel
// acts on it, and the end before the thread continues. For acks=all the batch must therefore be durable in the trace
// before the sendmsg begins.
//
// Two controls show that the check can fail. The same trace must not pass with late or failing fsyncs, and responses to
// acks=1, which wait only for the write, must appear before their fsyncs.
import { join } from 'node:path'
import { ProduceResponse, produceApi, readProduceResponse } from '../../src/base/wire/generated/00-produce.ts'
import { throwIfError } from '../../src/client/client.ts'
import { Frames, responseReader } from '../../src/client/frames.ts'
import { JOURNAL_ENTRY_BYTES, WRITE_HEADER_BYTES, WRITE_MAGIC } from '../../src/storage/journal/write-format.ts'
import { startBroker } from '../kit/broker-process.ts'
import { Client, PRODUCE_BY_NAME, rows } from '../kit/client.ts'
import { append, createTopic, recordBatch } from './lib/records.ts'
import { buffersOf, type Call, readTrace, strace, type TraceEvent } from './lib/strace.ts'
import { requirePrograms, verify } from './lib/verify.ts'

const TOPIC = 'traced'
const PARTITIONS = 6
const CONNECTIONS = 4
const IN_FLIGHT = 8
/** This is the size of the table of a journal write that has every batch in flight. */
const TABLE_BYTES = WRITE_HEADER_BYTES + JOURNAL_ENTRY_BYTES * CONNECTIONS * IN_FLIGHT
/** A fast disk ends an fsync before a traced shard can respond, which would hide a response that does not wait. */
const SLOW_SYNCS = 'inject=fdatasync:delay_enter=5ms'
const LOADS = [
  { name: 'acks=all, 1 in flight', acks: -1, connections: 1, inFlight: 1, requests: 200 },
  { name: 'acks=all, 32 in flight', acks: -1, connections: CONNECTIONS, inFlight: IN_FLIGHT, requests: 1000 },
  { name: 'acks=1, 32 in flight', acks: 1, connections: CONNECTIONS, inFlight: IN_FLIGHT, requests: 1000 },
]

await verify('sync-order', {}, async ({ small }, { directory, check }) => {
  requirePrograms('strace')
  const loads = LOADS.map((load) => ({ ...load, requests: load.requests / (small ? 4 : 1) }))
  let earlyWithAcksOne = 0
  for (const shards of [1, 3]) {
    const path = join(directory, `trace-${shards}`)
    const broker = await startBroker({
      directory: join(directory, `shards-${shards}`),
      shards,
      // Writes and fsyncs through io_uring would not appear in the trace.
      settings: { 'millrace.io.uring.enable': false },
      tracer: [...strace(path, 'pwritev,fdatasync,sendmsg', TABLE_BYTES), '-e', SLOW_SYNCS],
    })
    await createTopic(await Client.connect(broker.port), TOPIC, PARTITIONS)
    const runs = []
    for (const load of loads) runs.push({ ...load, ports: await send(broker.port, load) })
    await broker.stop()

    const events = readTrace(path)
    for (const { name, acks, ports, requests } of runs) {
      const { responses, unwritten, early } = countResponses(events, ports)
      if (acks === 1) earlyWithAcksOne += early
      check(
        responses === requests && unwritten === 0 && (acks === 1 || early === 0),
        `${shards} shards, ${name}: ${responses} responses, ${unwritten} before the write, ${early} before the fsync`,
      )
    }
    const ports = runs.flatMap((run) => (run.acks === -1 ? run.ports : []))
    const late = countResponses(withLateSyncs(events), ports)
    check(late.early > 0, `${shards} shards, control: late fsyncs expose ${late.early} responses`)
    for (const { call } of events) if (call.name === 'fdatasync') call.result = -1
    const failed = countResponses(events, ports)
    check(
      failed.early === failed.responses,
      `${shards} shards, control: failing fsyncs expose ${failed.early} responses`,
    )
  }
  check(earlyWithAcksOne > 0, `control: ${earlyWithAcksOne} responses to acks=1 come before their fsync`)
})

/** Resolves to the local ports of the connections, which carry nothing else. */
async function send(port: number, { acks, connections, inFlight, requests }: (typeof LOADS)[number]) {
  const clients = await Promise.all(Array.from({ length: connections }, () => Client.connect(port)))
  const batch = recordBatch(['x'.repeat(100)])
  let left = requests
  const sendInTurn = async (client: Client) => {
    while (left > 0) await append(client, TOPIC, [[left-- % PARTITIONS, batch]], { acks })
  }
  await Promise.all(clients.flatMap((client) => Array.from({ length: inFlight }, () => sendInTurn(client))))
  return clients.map(({ socket }) => socket.localPort!)
}

/** Counts the responses to these ports, and those that were sent too early. A batch is named `partition:baseOffset`. */
function countResponses(events: readonly TraceEvent[], ports: readonly number[]) {
  /** It has the batches whose journal write has returned. */
  const isDurable = new Map<string, boolean>()
  const unsyncedByFile = new Map<string, string[]>()
  const coveredBySync = new Map<Call, string[]>()
  const counts = { responses: 0, unwritten: 0, early: 0 }
  for (const { call, isBegin } of events) {
    const head = call.text.slice(0, 400)
    const file = /<([^>]*\.journal-\d+)>/.exec(head)?.[1]
    if (file !== undefined) {
      const unsynced = unsyncedByFile.get(file) ?? []
      unsyncedByFile.set(file, unsynced)
      if (call.name === 'pwritev' && !isBegin && call.result > 0) {
        for (const batch of writtenBatches(call)) {
          isDurable.set(batch, false)
          unsynced.push(batch)
        }
      } else if (call.name === 'fdatasync') {
        if (isBegin) coveredBySync.set(call, unsynced.splice(0))
        else if (call.result === 0) for (const batch of coveredBySync.get(call)!) isDurable.set(batch, true)
        else unsynced.push(...coveredBySync.get(call)!)
      }
    } else if (isBegin && ports.includes(Number(/TCP:\[[^\]]*->[^\]]*:(\d+)\]/.exec(head)?.[1]))) {
      for (const batch of acknowledgedBatches(call)) {
        counts.responses++
        if (!isDurable.has(batch)) counts.unwritten++
        else if (!isDurable.get(batch)) counts.early++
      }
    }
  }
  return counts
}

function writtenBatches(pwritev: Call): string[] {
  const table = buffersOf(pwritev)[0]!
  if (table.readUInt32LE(0) !== WRITE_MAGIC) throw new Error('a journal write lacks its magic number')
  return Array.from({ length: table.readUInt32LE(32) }, (_, i) => {
    const at = WRITE_HEADER_BYTES + i * JOURNAL_ENTRY_BYTES
    return `${table.readInt32LE(at + 16)}:${table.readBigUInt64LE(at + 24)}`
  })
}

function acknowledgedBatches(sendmsg: Call): string[] {
  const bytes = Buffer.concat(buffersOf(sendmsg))
  const batches: string[] = []
  let framedBytes = 0
  new Frames().take(bytes, (frame) => {
    framedBytes += 4 + frame.length
    const reader = responseReader(frame, produceApi.key, PRODUCE_BY_NAME, frame.readInt32BE(0))
    const { responses } = readProduceResponse(reader, PRODUCE_BY_NAME, new ProduceResponse())
    for (const { index, errorCode, baseOffset } of rows(responses.at(0).partitionResponses)) {
      throwIfError(errorCode)
      batches.push(`${index}:${baseOffset}`)
    }
  })
  if (sendmsg.result !== bytes.length || framedBytes !== bytes.length) throw new Error('a response was sent in parts')
  return batches
}

/** Returns the trace as it would be if every fsync returned only after the next response to any client. */
function withLateSyncs(events: readonly TraceEvent[]): TraceEvent[] {
  const changed: TraceEvent[] = []
  const delayed: TraceEvent[] = []
  for (const event of events) {
    ;(event.call.name === 'fdatasync' && !event.isBegin ? delayed : changed).push(event)
    if (event.call.name === 'sendmsg' && event.isBegin) changed.push(...delayed.splice(0))
  }
  return [...changed, ...delayed]
}
