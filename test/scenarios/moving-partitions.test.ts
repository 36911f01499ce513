// Partitions go from shard to shard while clients write to them and read them, and the process is killed meanwhile, as by kill -9.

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
/** `cached` is written to the page cache only, and past the journal. */
const TOPICS = ['kept', 'cached']
const ALL = TOPICS.flatMap((topic) => Array.from({ length: PARTITIONS }, (_, partition) => ({ topic, partition })))
const LIVES = 2
/** Rounds of moves before the process is killed. */
const ROUNDS = 2
const IN_FLIGHT = 4

const script = fileURLToPath(new URL('./restless-broker.mjs', import.meta.url))
const directory = temporaryDirectory('moving')
let broker: ChildProcess
afterEach(() => {
  broker.kill('SIGKILL')
  rmSync(directory, { recursive: true })
})

/** Resolves to its port, and to the moment in which partitions have moved `ROUNDS` times. */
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

/** What was acknowledged of each partition: offset → value. */
const acknowledged = ALL.map(() => new Map<number, string>())

/** Several requests at a time, until the connection ends. No request is refused. */
async function write(port: number, index: number, life: number): Promise<void> {
  const { topic, partition } = ALL[index]!
  const client = await Client.connect(port)
  let sent = 0
  const send = async () => {
    for (;;) {
      const value = `${life}.${sent++}`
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
      // The session was left behind when the connection went after its partition.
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
  for (let life = 0; life <= LIVES; life++) {
    const { port, moved } = await start()
    const client = await Client.connect(port)
    if (life === 0) {
      await createTopic(client, 'kept', PARTITIONS)
      await createTopic(client, 'cached', PARTITIONS, { 'millrace.durability': 'os' })
    }
    const ends = await Promise.all(
      ALL.map(async ({ topic, partition }, index) => {
        const values = life === 0 ? [] : await readAll(client, topic, partition)
        for (const [offset, value] of acknowledged[index]!) expect(values[offset], `${topic}-${partition}`).toBe(value)
        expect(new Set(values).size).toBe(values.length)
        // One producer's requests are appended in the order in which it sent them.
        const numbers = values.map((value) => value.split('.').map(Number) as [number, number])
        expect(numbers).toEqual([...numbers].sort((a, b) => a[0] - b[0] || a[1] - b[1]))
        return values.length
      }),
    )
    if (life === LIVES) return
    const work = ALL.flatMap((_, index) => [write(port, index, life), read(port, index, ends[index]!)])
    await Promise.race([moved, Promise.all(work)])
    broker.kill('SIGKILL')
    await Promise.all([...work, once(broker, 'exit')])
  }
})
