// `millrace get`: prints the last value of a key, or all its records.

import { type Command, Option } from 'commander'
import { bootstrapped } from '../../../apps/cli/bootstrap.ts'
import { decoded, ENCODINGS, type Encoding } from '../../../apps/cli/records/encodings.ts'
import { chosenDecoder, type PrintOptions, withPrintOptions } from '../../../apps/cli/records/output-options.ts'
import { FETCHED_BYTES_MAX, RecordOutput } from '../../../apps/cli/records/record-output.ts'
import { reportingErrors, routerOf } from '../../../apps/cli/remote.ts'
import { withRegistry } from '../../../apps/cli/schema/registry-client.ts'
import { InputError, type Terminal } from '../../../apps/cli/terminal.ts'
import { keyRuleOf } from '../../../client/admin/key-placement.ts'
import { ignoreRefusal, RETRY_TIMEOUT_MS } from '../../../client/routing/retries.ts'
import { TopicLeaders } from '../../../client/routing/topic-leaders.ts'
import { expiryOf, stepsSince } from '../admin/expiry.ts'
import type { KeyedRecord } from '../admin/feed.ts'
import { type KeyScan, recordsOfKey } from '../admin/key-history.ts'
import { placesOf } from '../admin/key-places.ts'
import type { PartitionEnd } from '../admin/partition-ends.ts'

interface GetOptions extends PrintOptions {
  readonly history?: boolean
  readonly allPartitions?: boolean
  readonly keyEncoding?: Encoding
}

interface Found {
  readonly partition: number
  readonly record: KeyedRecord
}

export function addGetCommand(parent: Command, terminal: Terminal): void {
  const command = withRegistry(bootstrapped(parent.command('get').description('Print the last value of a key.')))
    .argument('<topic>', 'the topic')
    .argument('<key>', 'the key')
    .option('--history', "print all of the key's records, the oldest first, with their offsets and times")
    .option('--all-partitions', 'read every partition, and not only those that the usual hashes give the key')
    .addOption(new Option('--key-encoding <name>', 'the key is given in this encoding').choices(ENCODINGS))
  withPrintOptions(command).action((topic: string, key: string, options: GetOptions) =>
    reportingErrors(terminal, () => get(topic, keyOf(key, options), options, terminal)),
  )
}

function keyOf(text: string, { keyEncoding }: GetOptions): Buffer {
  try {
    return decoded(Buffer.from(text), keyEncoding)
  } catch {
    throw new InputError(`the key is not ${keyEncoding}`)
  }
}

async function get(topic: string, key: Buffer, options: GetOptions, terminal: Terminal): Promise<void> {
  const streams = terminal.streams!
  const router = routerOf(options, terminal)
  const failing = new AbortController()
  const fail = (error: unknown) => failing.abort(error)
  try {
    const decode = await chosenDecoder(options, streams, router.notify)
    const show = options.show ?? (options.history ? (['offset', 'time'] as const) : [])
    const output = new RecordOutput({ ...options, show }, streams, () => undefined, decode && { decode, fail })
    const print = async ({ partition, record }: Found) => {
      const isWritten = (await output.take(topic, partition, [{ ...record, timestampMs: record.timestamp }])) > 0
      failing.signal.throwIfAborted()
      return isWritten
    }

    const leaders = new TopicLeaders(router, topic, 'consumer')
    await leaders.open(fail)
    const { partitions, isOrdered, isCopied } = await partitionsOf(leaders, key, options)
    const ends = new Map<number, PartitionEnd>()
    const scan: KeyScan = {
      leaders,
      key,
      budget: { bytesMax: FETCHED_BYTES_MAX, usedBytes: 0 },
      timeoutMs: RETRY_TIMEOUT_MS,
      signal: failing.signal,
      onEnd: (partition, end) => ends.set(partition, end),
      onHeld(partition, offset, isAnyCommitted) {
        const held = `${topic}-${partition}: an open transaction has the key`
        if (isAnyCommitted)
          throw new InputError(`${held} at offset ${offset}, and later records wait for its end. Try again then`)
        router.notify(`${held}: offsets from ${offset} on are left out`)
      },
    }

    const lasts: Found[] = []
    for (const partition of partitions) {
      let last: KeyedRecord | null = null
      // During a growth the next partition begins with a copy of this one's records.
      const copiedTo = isCopied ? (lasts.at(-1)?.record.offset ?? -1) : -1
      for await (const record of recordsOfKey(scan, partition)) {
        if (record.offset <= copiedTo) continue
        last = record
        if (options.history && !(await print({ partition, record }))) return
      }
      if (last !== null) lasts.push({ partition, record: last })
    }

    if (lasts.length === 0) throw new InputError(notFound(leaders, partitions))
    if (lasts.length > 1 && !isOrdered) router.notify(ambiguity(lasts, options))
    if (options.history) return
    const newest = isOrdered ? lasts.at(-1)! : lasts.reduce(presentOf)
    if (newest.record.value === null)
      throw new InputError(`the key was deleted at offset ${newest.record.offset} of ${topic}-${newest.partition}`)
    const end = ends.get(newest.partition)!
    const expiryMs = expiryOf(newest.record) + stepsSince(newest.record, end)
    if (expiryMs <= end.clock.nowMs()) throw new InputError(`the key has expired at ${new Date(expiryMs).toJSON()}`)
    await print(newest)
  } finally {
    router.close()
  }
}

/**
 * With `isOrdered`, each partition has later records of the key than the one before. With `isCopied` it may have those
 * earlier ones too, at the same offsets.
 */
async function partitionsOf(leaders: TopicLeaders, key: Buffer, { allPartitions }: GetOptions) {
  const ask = () => leaders.router.atAny(0, (broker) => keyRuleOf(broker, leaders.topic)).catch(ignoreRefusal)
  const rule = allPartitions ? null : ((await ask()) ?? null)
  if (rule !== null && rule.partitionCount > leaders.partitionCount) await leaders.refresh()
  const { partitionCount } = leaders
  const partitions = allPartitions
    ? Array.from({ length: partitionCount }, (_, i) => i)
    : placesOf(key, partitionCount, rule)
  return { partitions, isOrdered: rule !== null, isCopied: rule?.copiesRecords === true }
}

/** A tombstone removes the key only from its own partition, as for a table and for the cleaner. */
function presentOf(one: Found, other: Found): Found {
  if ((one.record.value === null) !== (other.record.value === null)) return one.record.value === null ? other : one
  return other.record.timestamp >= one.record.timestamp ? other : one
}

function notFound({ topic, partitionCount }: TopicLeaders, partitions: readonly number[]): string {
  if (partitions.length === partitionCount) return `${topic} has no record with this key`
  const where = `${topic}:${partitions.toSorted((one, other) => one - other)}`
  return `the usual hashes put the key in ${where}, which has no record with it. --all-partitions reads the others too`
}

function ambiguity(lasts: readonly Found[], { history }: GetOptions): string {
  const consequence = history
    ? 'each is printed by itself'
    : 'of their values, the one with the latest timestamp counts'
  return `warning: the key is in the partitions ${lasts.map(({ partition }) => partition).join(' and ')}: ${consequence}`
}
