// The tiered topic of these runs: its lines, its size on disk, and what a consumer gets from it.
import { createHash } from 'node:crypto'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { createTopics, type NewTopic, withClient } from '../../../../kit/admin.ts'
import { until } from '../../../../kit/until.ts'
import { forEachLine, kcat, numberLines, type Part, readCorpus, splitLines } from '../../../../verify/lib/corpus.ts'

export const TOPIC = 'events'
export const MIB = 1 << 20
export const EACH_SECOND = { 'remote.log.manager.task.interval.ms': 1000 }
export const PRODUCER = ['-X', 'enable.idempotence=true', '-X', 'batch.size=16384']
/** By default librdkafka pauses for a second whenever its queue is full. */
export const CONSUMER = [
  '-Ceq',
  '-t',
  TOPIC,
  '-X',
  'check.crcs=true',
  '-X',
  'auto.offset.reset=error',
  '-X',
  'queued.min.messages=10000000',
  '-X',
  'queued.max.messages.kbytes=1000000',
]

export function create(port: number, shape: Omit<NewTopic, 'name'>): Promise<void> {
  const configs = {
    'remote.storage.enable': 'true',
    'segment.bytes': `${MIB}`,
    'local.retention.bytes': `${4 * MIB}`,
    ...shape.configs,
  }
  return withClient({ port }, (client) => createTopics(client, [{ ...shape, name: TOPIC, configs }]))
}

/** The corpus repeats until the parts have this size together. Joined lines spare the clients work. */
export function linesOf(total: number, partitions: number, linesPerRecord = 20): Part[] {
  const corpus = numberLines(readCorpus(Math.min(total, 2e7)))
  forEachLine(corpus.subarray(0, -1), (line, number) => {
    if ((number + 1) % linesPerRecord !== 0) line.write(' ', line.length - 1)
  })
  const times = Math.ceil(total / corpus.length)
  return splitLines(corpus, partitions).map(({ bytes, lines }) => ({
    bytes: Buffer.concat(Array(times).fill(bytes)),
    lines: lines * times,
  }))
}

export function bytesOnDisk(data: string, partition: number): number {
  const directory = join(data, `${TOPIC}-${partition}`)
  return readdirSync(directory).reduce(
    (sum, name) => sum + (statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0),
    0,
  )
}

export async function untilEvicted(data: string, partitions: number, bytesMax = 6 * MIB): Promise<void> {
  for (let partition = 0; partition < partitions; partition++)
    await until(() => bytesOnDisk(data, partition) <= bytesMax, 180_000)
}

export async function readsBack(port: number, parts: readonly Part[]): Promise<boolean> {
  for (const [partition, { bytes }] of parts.entries()) {
    const hash = createHash('sha1')
    await kcat(port, [...CONSUMER, '-p', `${partition}`], { onOutput: (some) => hash.update(some) })
    if (hash.digest('hex') !== createHash('sha1').update(bytes).digest('hex')) return false
  }
  return true
}
