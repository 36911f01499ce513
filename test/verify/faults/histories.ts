// Short histories of a broker. Each makes a few of the system calls that change its disk, so that a fault can hit every
// one of them.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Ledger } from './ledger.ts'

export interface History {
  /** This part runs without a fault. */
  before?(ledger: Ledger): Promise<void>
  /** The fault hits this part. A start follows a kill of the broker that ran `before`. */
  readonly act: 'start' | 'stop' | ((ledger: Ledger) => Promise<void>)
  readonly shards?: number
}

/** The journal has the minimum size, and wraps after two megabytes. */
export const SETTINGS = {
  'millrace.journal.bytes': 4 << 20,
  'message.max.bytes': 500_000,
  'log.retention.check.interval.ms': 20,
  'log.initial.task.delay.ms': 20,
}
const OS = { 'millrace.durability': 'os' }
const ROLLING = { 'segment.ms': 1 }
const LARGE = 400_000
/** This many large records make a partition drain. */
const DRAINED = 3

async function repeat(count: number, action: (i: number) => Promise<void>): Promise<void> {
  for (let i = 0; i < count; i++) await action(i)
}

async function createBoth(ledger: Ledger): Promise<void> {
  await ledger.createTopic('one')
  await ledger.createTopic('other', OS)
}

function produceToBoth(ledger: Ledger): Promise<void> {
  return repeat(4, (i) => ledger.produce(i % 2 === 0 ? 'one' : 'other'))
}

/** Each record goes to a new segment of a rolling topic. */
function produceSegments(ledger: Ledger, count: number, bytes?: number): Promise<void> {
  return repeat(count, () => ledger.produce('one', bytes).then(() => sleep(2)))
}

async function createAndProduce(ledger: Ledger): Promise<void> {
  await createBoth(ledger)
  await ledger.produce('one')
}

export const HISTORIES: Record<string, History> = {
  'a first start': { act: 'start' },
  'topics are created': { act: createBoth },
  'records are acknowledged': { before: createBoth, act: produceToBoth },
  'segments are drained and rolled': {
    before: (ledger) => ledger.createTopic('one', ROLLING),
    act: (ledger) => produceSegments(ledger, DRAINED + 1, LARGE),
  },
  'direct segments are rolled': {
    before: (ledger) => ledger.createTopic('one', { ...OS, ...ROLLING }),
    act: (ledger) => produceSegments(ledger, 3),
  },
  'the journal wraps': {
    before: createAndProduce,
    act: (ledger) => repeat(9, (i) => ledger.produce(i % 4 === 3 ? 'other' : 'one', LARGE)),
  },
  'a topic is deleted and created again': {
    async before(ledger) {
      await ledger.createTopic('one')
      await repeat(DRAINED, () => ledger.produce('one', LARGE))
    },
    async act(ledger) {
      await ledger.deleteTopic('one')
      await ledger.createTopic('one')
      await ledger.produce('one')
    },
  },
  'records are deleted': {
    before: (ledger) => ledger.createTopic('one', ROLLING).then(() => produceSegments(ledger, 3)),
    async act(ledger) {
      await ledger.deleteRecords('one', 2)
      await ledger.produce('one')
      await ledger.deleteRecords('one', 4)
    },
  },
  'retention deletes segments': {
    before: (ledger) => ledger.createTopic('one', { ...ROLLING, 'retention.bytes': 1000 }),
    act: (ledger) => produceSegments(ledger, 3, 1000).then(() => ledger.waitForRetention('one')),
  },
  'a stop': { before: (ledger) => createBoth(ledger).then(() => produceToBoth(ledger)), act: 'stop' },
  'a start after a kill': {
    async before(ledger) {
      await createBoth(ledger)
      await repeat(6, (i) => ledger.produce(i % 2 === 0 ? 'one' : 'other', i === 0 ? LARGE : 100))
      await ledger.deleteRecords('one', 1)
    },
    act: 'start',
  },
  'a start with another number of shards': { before: createAndProduce, act: 'start', shards: 2 },
}
