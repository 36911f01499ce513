// Do acknowledged records and committed offsets survive kill -9? A loaded broker is killed at random moments, again and
// again on the same data directory, and everything is read back after each kill. crashes/producers.ts and
// crashes/committers.ts list what must hold.
//
//   npm run verify -- kill [--kills 50] [--seed N] [--small] [--restless]
//
// A kill leaves the page cache intact. sync-order.ts and power-loss.ts check that the bytes are on the disk.
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { BrokerProcess } from '../kit/broker-process.ts'
import { seededFractions } from '../kit/random.ts'
import { Committers } from './crashes/committers.ts'
import { type Crasher, crashRepeatedly } from './crashes/crash-loop.ts'
import { Producers, type Topic } from './crashes/producers.ts'
import { SEED_OPTION, verify } from './lib/verify.ts'

const START_MS_MAX = 800
const LOAD_MS_MAX = 500
/** With this threshold the load has both batches that are inline and batches that are written once. */
const SETTINGS = { 'group.initial.rebalance.delay.ms': 0, 'millrace.write.once.bytes': 4096 }
const EVERY_TOPIC = { partitions: 4, isIdempotent: true, valueBytes: () => 100 }
const TOPICS: Topic[] = [
  { ...EVERY_TOPIC, name: 'killed' },
  { ...EVERY_TOPIC, name: 'killed-os', acks: 1, configs: { 'millrace.durability': 'os' } },
]

await verify('kill', { kills: { type: 'string' }, seed: SEED_OPTION }, async (flags, report) => {
  const { kills = flags.small ? 3 : 50, seed } = flags
  const random = seededFractions(Number(seed))
  const killWithin = (broker: BrokerProcess, ms: number) => sleep(random() * ms).then(() => broker.kill())
  const crasher: Crasher = {
    duringStart: (options) => killWithin(new BrokerProcess(options), START_MS_MAX),
    duringLoad: (broker) => killWithin(broker, LOAD_MS_MAX),
  }
  // A restless broker chooses its shards, so one series is enough.
  for (const shards of flags.restless ? [[1]] : [[1], [3], [3, 1, 2]]) {
    const broker = { directory: join(report.directory, `shards-${shards.join('-')}`), settings: SETTINGS }
    const plan = { broker, shards, crashes: Number(kills), random, crasher }
    await crashRepeatedly(plan, [new Producers(TOPICS), new Committers()], report)
  }
})
