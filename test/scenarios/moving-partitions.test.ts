// Partitions move between shards while clients write and read them, and the process gets SIGKILL meanwhile.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { afterEach, expect, test } from 'vitest'
import { batchOf, recordsIn } from '../kit/batches.ts'
import { Client, ConnectionEnded, createTopic, fetchAll, produce, readAll } from '../kit/client.ts'
import { temporaryDirectory } from '../kit/directories.ts'

const PARTITIONS = 3
/** `cached` is written only to the page cache, and bypasses the journal. */
const TOPICS = ['kept', 'cached']
const ALL = TOPICS.flatMap((topic) => Array.from({ length: PARTITIONS }, (_, partition) => ({ topic, partition })))
const KILLS = 2
/** The process is killed after this many rounds of moves. */
const ROUNDS = 2
const IN_FLIGHT = 4

const script = fileURLToPath(new URL('./restless-broker.mjs', import.meta.url))
const directory = temporaryDirectory('moving')
let broker: ChildProcess
afterEach(() => {
  broker.kill('SIGKILL')
  rmSync(directory, { recursive: true })
})

/** Resolves to the port, and to a promise that resolves when partitions have moved `ROUNDS` times. */
async function start(): Promise<{ port: number; moved: Promise<unknown> }> {
  const settings = ['millrace.shards=3', 'millrace.journal.bytes=16777216', 'log.initial.task.delay.ms=86400000']
  broker = spawn(process.execPath, [script, directory, ...settings], { stdio: ['ignore', 'pipe', 'pipe'] })
  let rounds = 0
  const moved = new Promise((resolve) => {
    createInterface({ input: broker.stderr! }).on('line', (line) => {
      if (line.includes('the load is gathered') && ++rounds === ROUNDS) resolve(undefined)
    })
  })
  const port = await new Promise<number>((resolve) => {
    createInterface({ input: broker.stdout! }).on('line', (line) => {
      if (line.startsWith('port ')) resolve(Number(line.slice(5)))
    })
  })
  return { port, moved }
}

/** The acknowledged values of each partition, by offset. */
const acknowledged = ALL.map(() => new Map<number, string>())

/** Produces with several requests in flight until the connection ends. None may be rejected. */
async function write(port: number, index: number, incarnation: number): Promise<void> {
  const { topic, partition } = ALL[index]!
  const client = await Client.connect(port)
  let sent = 0
  const send = async () => {
    for (;;) {
      const value = `${incarnation}.${sent++}`
      const { errorCode, baseOffset } = await produce(client, topic, partition, batchOf([value]))
      expect(errorCode).toBe(0)
      acknowledged[index]!.set(baseOffset, value)
    }
  }
  await untilEnded(Promise.all(Array.from({ length: IN_FLIGHT }, send)))
}

/** Follows the partition with a session, as Java's client does, until the connection ends. */
async function read(port: number, index: number, from: number): Promise<void> {
  const { topic, partition } = ALL[index]!
  const client = await Client.connect(port)
  let next = from
  let session = { sessionId: 0, sessionEpoch: 0 }
  const follow = async () => {
    for (;;) {
      const { errorCode, sessionId, partitions } = await fetchAll(client, topic, [[partition, next]], session)
      // The session stayed behind when the connection followed its partition.
      if (errorCode === 70) session = { sessionId: 0, sessionEpoch: 0 }
      else session = { sessionId, sessionEpoch: session.sessionEpoch + 1 }
      expect([0, 70]).toContain(errorCode)
      for (const { errorCode, bytes } of partitions) {
        expect(errorCode).toBe(0)
        for (const { offset } of recordsIn(bytes)) expect(offset).toBe(next++)
      }
    }
  }
  await untilEnded(follow())
}

async function untilEnded(work: Promise<unknown>): Promise<void> {
  await work.catch((error) => {
    if (!(error instanceof ConnectionEnded)) throw error
  })
}

test('no client sees an error, and every acknowledged record is there once, in order', async () => {
  for (let incarnation = 0; incarnation <= KILLS; incarnation++) {
    const { port, moved } = await start()
    const client = await Client.connect(port)
    if (incarnation === 0) {
      await createTopic(client, 'kept', PARTITIONS)
      await createTopic(client, 'cached', PARTITIONS, { 'millrace.durability': 'os' })
    }
    const ends = await Promise.all(
      ALL.map(async ({ topic, partition }, index) => {
        const values = incarnation === 0 ? [] : await readAll(client, topic, partition)
        for (const [offset, value] of acknowledged[index]!) expect(values[offset], `${topic}-${partition}`).toBe(value)
        expect(new Set(values).size).toBe(values.length)
        // One producer's requests are appended in the order in which it sent them.
        const numbers = values.map((value) => value.split('.').map(Number) as [number, number])
        expect(numbers).toEqual([...numbers].sort((a, b) => a[0] - b[0] || a[1] - b[1]))
        return values.length
      }),
    )
    if (incarnation === KILLS) return
    const work = ALL.flatMap((_, index) => [write(port, index, incarnation), read(port, index, ends[index]!)])
    await Promise.race([moved, Promise.all(work)])
    broker.kill('SIGKILL')
    await Promise.all([...work, once(broker, 'exit')])
  }
})
