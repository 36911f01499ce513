// Does a partition of 2 GB move to another log directory under load, without a refused record? Apache Kafka's
// kafka-reassign-partitions.sh throttles, cancels, executes and verifies the move.
//
//   npm run verify -- relocation     needs Java and 5 GB of disk. It has the same size with --small
//
// A single node gets records with acks=all from producers that never retry, and a consumer follows them.
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { logDirsOf } from '../../src/client/admin/disks.ts'
import { fetchRecords, produceRecords } from '../../src/client/records.ts'
import { connect, createTopics } from '../kit/admin.ts'
import { millraceCommand, startBroker } from '../kit/broker-process.ts'
import { runKafka } from '../kit/kafka.ts'
import { placeOf, whenMovesEnd } from '../kit/log-dirs.ts'
import { run } from '../kit/run.ts'
import { until } from '../kit/until.ts'
import { megabytes, requirePrograms, verify } from './lib/verify.ts'

const PARTITION_BYTES = 2e9
const LARGE = Buffer.alloc(900_000, 'v')
const SMALL = Buffer.alloc(2000, 'v')
const PRODUCERS = 4
const SLOW_RATE = 20e6
const FAST_RATE = 200e6
const MOVE_MS_MAX = 500_000
const TOOL = 'org.apache.kafka.tools.reassign.ReassignPartitionsCommand'

await verify('relocation', {}, async (_, { directory, say, check }) => {
  requirePrograms('java')
  const from = join(directory, 'a')
  const to = join(directory, 'b')
  const broker = await startBroker({ directory, shards: 2, settings: { 'log.dirs': `${from},${to}` } })
  const admin = await connect(broker)
  await createTopics(admin, [{ name: 'large', assignments: [[1]] }])
  const plan = join(directory, 'plan.json')
  const partitions = [{ topic: 'large', partition: 0, replicas: [1], log_dirs: [to] }]
  writeFileSync(plan, JSON.stringify({ version: 1, partitions }))
  const tool = (...flags: string[]) =>
    runKafka(TOOL, '--bootstrap-server', `127.0.0.1:${broker.port}`, '--reassignment-json-file', plan, ...flags)
  const copiedBytes = async () => (await logDirsOf(admin))[1]!.futures[0]?.bytes ?? 0
  const entriesIn = (path: string) => readdirSync(path).filter((name) => /^large-|relocations/.test(name))

  const filledCount = Math.ceil(PARTITION_BYTES / LARGE.length)
  for (let i = 0; i < filledCount; i++) await produceRecords(admin, 'large', 0, [{ value: LARGE }])
  say(`${megabytes((await logDirsOf(admin))[0]!.replicas[0]!.bytes)} are in ${from}`)

  const load = { isOn: true, sentCount: 0, readCount: 0, waitMsMax: 0, errors: [] as string[] }
  const produce = async () => {
    const client = await connect(broker)
    while (load.isOn) {
      const sentMs = performance.now()
      await produceRecords(client, 'large', 0, [{ value: SMALL }])
      load.sentCount++
      load.waitMsMax = Math.max(load.waitMsMax, performance.now() - sentMs)
    }
  }
  const consumer = await connect(broker)
  const readOn = async () => {
    for (const { offset } of await fetchRecords(consumer, 'large', 0, filledCount + load.readCount))
      if (offset !== filledCount + load.readCount++) throw new Error(`offset ${offset} is out of order`)
  }
  const consume = async () => {
    while (load.isOn) await readOn()
  }
  const clients = [consume(), ...Array.from({ length: PRODUCERS }, produce)]
  const ended = Promise.all(clients.map((each) => each.catch((error) => load.errors.push(`${error}`))))

  await tool('--execute', '--replica-alter-log-dirs-throttle', `${SLOW_RATE}`)
  const startedMs = performance.now()
  const startedBytes = await copiedBytes()
  check(/still in progress/.test(await tool('--verify')), '--verify says that the move is in progress')
  await until(async () => (await copiedBytes()) > startedBytes + 5 * SLOW_RATE)
  const rate = (1000 * ((await copiedBytes()) - startedBytes)) / (performance.now() - startedMs)
  check(rate < 1.1 * SLOW_RATE, `it copies ${megabytes(rate)} a second, with a throttle of ${megabytes(SLOW_RATE)}`)
  await tool('--cancel')
  await whenMovesEnd(admin)
  check(
    `${entriesIn(from)} ${entriesIn(to)}` === 'large-0 ',
    'after --cancel the partition has stayed, and its copy is gone',
  )

  say(`so far the slowest record took ${load.waitMsMax.toFixed(0)} ms`)
  load.waitMsMax = 0
  await tool('--execute', '--replica-alter-log-dirs-throttle', `${FAST_RATE}`)
  const movingMs = performance.now()
  const sentBefore = load.sentCount
  await until(async () => (await placeOf(admin, 'large')).current === to, MOVE_MS_MAX)
  const seconds = (performance.now() - movingMs) / 1000
  say(`it has moved in ${seconds.toFixed(1)} s, and taken ${load.sentCount - sentBefore} records meanwhile`)
  const verified = await tool('--verify')
  check(/large-0-1 completed successfully/.test(verified), '--verify says that the move is complete')
  check(/Clearing broker-level throttles/.test(verified), '--verify clears the throttle')

  load.isOn = false
  await ended
  check(
    load.errors.length === 0,
    `no request was refused, and the slowest took ${load.waitMsMax.toFixed(0)} ms ${load.errors}`,
  )
  await until(() => readOn().then(() => load.readCount >= load.sentCount))
  check(load.readCount === load.sentCount, `the consumer has read each of the ${load.sentCount} records once`)
  check(`${entriesIn(from)} ${entriesIn(to)}` === ' large-0', 'nothing is left in the old directory')
  await broker.stop()
  const { code, stdout } = await run(millraceCommand(['log', 'check', to, '--first', from]), { timeoutSeconds: 0 })
  check(code === 0, `log check finds the new files intact: ${stdout.trim().split('\n').at(-1)}`)
})
