// What do a million transactional ids cost a node, each used for one transaction, and are they gone when they have
// expired?
//
//   npm run verify -- transactional-ids [--ids 1000000] [--small]
//
// Producers use a few ids. The records of all others are appended to the segments of the stopped broker, as its
// coordinators would write them. An id's memory is measured as the amount by which the shards' heaps shrink when all
// have expired.
import { appendFileSync, existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { coordinatorPartition } from '../../src/base/model/coordinator-partition.ts'
import { batchLastOffset } from '../../src/base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../src/base/wire/record-batch-builder.ts'
import { throwIfError } from '../../src/client/client.ts'
import { stateRecord } from '../../src/groups/coordinator/transactions/transaction-records.ts'
import * as states from '../../src/groups/coordinator/transactions/transaction-state.ts'
import { forEachBatch } from '../kit/batches.ts'
import { type BrokerProcess, startBroker } from '../kit/broker-process.ts'
import { Client } from '../kit/client.ts'
import type { NodeSettings } from '../kit/settings.ts'
import { endTransaction, initProducer, listTransactions, write } from '../kit/transaction-client.ts'
import { retry } from '../kit/until.ts'
import { crc32c, createTopic } from './lib/records.ts'
import { readThreads, watched } from './lib/thread-watch.ts'
import { cpuSeconds } from './lib/usage.ts'
import { megabytes, verify } from './lib/verify.ts'

const SHARDS = 2
const TOPIC = 'orders'
const STATE_PARTITIONS = Array.from({ length: 10 }, (_, partition) => partition)
const TRANSACTION_VERSION = 2
const FIRST_PRODUCER_ID = 1_000_000
/** The ids that must expire begin with this. */
const PREFIX = 'used'
const EXPIRING = {
  'transactional.id.expiration.ms': 1000,
  'transaction.remove.expired.transaction.cleanup.interval.ms': 1000,
  'log.roll.ms': 1000,
  'log.cleaner.backoff.ms': 100,
  'log.cleaner.min.cleanable.ratio': 0,
  'log.cleaner.delete.retention.ms': 100,
}
const TIMEOUT_MS = 600_000
const ID_BYTES_MAX = 300
/** The bound is on CPU time, since the machine may have other work. */
const LOAD_CPU_SECONDS_MAX = 45

await verify(
  'transactional-ids',
  { ids: { type: 'string', default: '1000000' } },
  async (flags, { directory, check }) => {
    const count = flags.small ? 50_000 : Number(flags.ids)
    const data = join(directory, 'data')
    const watch = join(directory, 'watch')
    let broker!: BrokerProcess
    let client!: Client
    const restart = async (settings: NodeSettings = {}) => {
      broker = await startBroker({ directory: data, shards: SHARDS, settings, ...watched(watch) })
      client = await Client.connect(broker.port)
    }
    const heapBytes = async () =>
      (await readThreads(broker, watch, SHARDS, true)).slice(1).reduce((sum, shard) => sum + shard.heapBytes, 0)

    await restart({ 'transaction.state.log.num.partitions': STATE_PARTITIONS.length })
    await createTopic(client, TOPIC, 1)
    for (const id of idOfEachPartition(`${PREFIX}-first`)) {
      const producer = await initProducer(client, id)
      throwIfError((await write(client, producer, TOPIC, [[0, 'paid']]))[0]!)
      throwIfError((await endTransaction(client, producer, true)).errorCode)
    }
    await broker.stop()
    // Without its checkpoints and journals the next start scans the segments to their ends.
    for (const name of readdirSync(data)) if (name.startsWith('millrace-shard-')) rmSync(join(data, name))
    const bytes = STATE_PARTITIONS.reduce((sum, partition) => sum + appendIds(data, partition, count), 0)
    await restart()
    await broker.stop()

    const startedMs = performance.now()
    await restart()
    const unfinished = await idsIn(client, ['Empty', 'Ongoing', 'PrepareCommit', 'PrepareAbort', 'CompleteAbort'])
    const loading = `${((performance.now() - startedMs) / 1000).toFixed(1)} s and ${cpuSeconds(broker.pid)} s of CPU`
    check(cpuSeconds(broker.pid) < LOAD_CPU_SECONDS_MAX, `a restart loads ${megabytes(bytes)} of records in ${loading}`)
    const { length: committed } = await idsIn(client, ['CompleteCommit'])
    check(unfinished.length === 0 && committed === count + STATE_PARTITIONS.length, `${committed} ids are known`)
    const fullBytes = await heapBytes()
    await broker.stop()

    await restart(EXPIRING)
    const deadlineMs = performance.now() + TIMEOUT_MS
    let left = STATE_PARTITIONS
    for (let round = 0; left.length > 0 && performance.now() < deadlineMs; round++) {
      // Only a new record rolls a segment. Partitions that are done get none, since the cleaner would prefer them to
      // the others.
      const ids = idOfEachPartition(`late-${round}`)
      for (const partition of left) throwIfError((await initProducer(client, ids[partition]!)).errorCode)
      await sleep(1000)
      left = left.filter((partition) => hasExpiredIds(data, partition))
    }
    check(left.length === 0, 'no expired id is left in __transaction_state, not even a tombstone')
    check(!(await idsIn(client, [])).some((id) => id.startsWith(PREFIX)), 'no expired id is left in memory')
    const idBytes = (fullBytes - (await heapBytes())) / count
    check(idBytes < ID_BYTES_MAX, `an id took ${idBytes.toFixed(0)} bytes of memory`)
    await broker.stop()
  },
)

/** Retries until every coordinator has loaded its partition. */
function idsIn(client: Client, stateFilters: string[]): Promise<string[]> {
  return retry(async () => {
    const { errorCode, transactionStates } = await listTransactions(client, { stateFilters })
    throwIfError(errorCode)
    return transactionStates.map(({ transactionalId }) => transactionalId)
  }, TIMEOUT_MS)
}

function idOfEachPartition(prefix: string): string[] {
  const candidates = Array.from({ length: 1000 }, (_, number) => `${prefix}-${number}`)
  return STATE_PARTITIONS.map((partition) => candidates.find((id) => partitionOf(id) === partition)!)
}

function partitionOf(id: string): number {
  return coordinatorPartition(id, STATE_PARTITIONS.length)
}

function segmentsOf(data: string, partition: number): string[] {
  const folder = join(data, `__transaction_state-${partition}`)
  return readdirSync(folder).flatMap((name) => (name.endsWith('.log') ? [join(folder, name)] : []))
}

/**
 * Appends the four states of a committed transaction for each id of this partition, one batch for each. Returns the
 * bytes.
 */
function appendIds(data: string, partition: number, count: number): number {
  const path = segmentsOf(data, partition).at(-1)!
  let baseOffset = 0
  forEachBatch(readFileSync(path), (view, at) => (baseOffset = batchLastOffset(view, at) + 1))
  const builder = new RecordBatchBuilder(crc32c)
  const batches: Buffer[] = []
  const timestampMs = Date.now()
  for (let number = 0; number < count; number++) {
    const id = `${PREFIX}-${number}`
    if (partitionOf(id) !== partition) continue
    const producer = { producerId: FIRST_PRODUCER_ID + number, epoch: 0, lastEpoch: -1, timeoutMs: 60_000 }
    const empty = states.withProducer(states.unusedState(producer.producerId), producer, timestampMs)
    const ongoing = states.withPartitions(
      empty,
      [{ topic: TOPIC, partitionIds: [0] }],
      TRANSACTION_VERSION,
      timestampMs,
    )
    const commit = { isCommit: true, version: TRANSACTION_VERSION, isFence: false }
    const prepared = states.prepared(ongoing, commit, -1, timestampMs)
    for (const state of [empty, ongoing, prepared, states.completed(prepared, timestampMs)]) {
      builder.begin({ baseOffset: baseOffset++ }).add({ timestampMs, ...stateRecord(id, state, TRANSACTION_VERSION) })
      batches.push(Buffer.from(builder.finish()))
    }
  }
  const bytes = Buffer.concat(batches)
  appendFileSync(path, bytes)
  return bytes.length
}

/** A record has its id as plain text. A segment that compaction is just replacing counts as having one. */
function hasExpiredIds(data: string, partition: number): boolean {
  return segmentsOf(data, partition).some((path) => !existsSync(path) || readFileSync(path).includes(PREFIX))
}
