// Consumers and workers whose handlers do all that a handler can, while members come, go and are killed.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { RemoteLog } from '../../../src/apps/node-api/index.ts'
import { Client } from '../../../src/client/client.ts'
import { notesOfMetadata } from '../../../src/client/commit-metadata.ts'
import { fetchOffsets } from '../../../src/client/offset-requests.ts'
import { connect, headersOf, QUICK_GROUPS, upTo } from '../../apps/node-api/package.ts'
import { startBroker } from '../../kit/broker-process.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import { Random } from '../../kit/random.ts'
import { until } from '../../kit/until.ts'
import { type Report, ROOT } from '../lib/verify.ts'

const KINDS = ['partition', 'key', 'batch', 'work'] as const
const PARTITIONS = 4
const RECORDS_A_ROUND = 30
const CLOSE_MS = 3000
/** A timer is late by this much on a busy machine. */
const LATE_MS = 1000
const MEMBERS_MAX = 3
const END_MS_MAX = 600_000

export async function handlers(report: Report, isSmall: boolean, seed: number): Promise<void> {
  const settings = { ...QUICK_GROUPS, 'millrace.shards': 2, 'group.min.session.timeout.ms': 3000 }
  const broker = await startBroker({ directory: join(report.directory, 'broker'), settings })
  const log = await connect({ bootstrap: `127.0.0.1:${broker.port}` })
  report.say(`seed ${seed}`)
  await Promise.all(KINDS.map((kind, i) => play(kind, log, broker.port, seed + i, isSmall ? 8 : 40, report)))
  await log.close()
}

async function play(kind: string, log: RemoteLog, port: number, seed: number, rounds: number, report: Report) {
  const random = new Random(seed)
  const topic = await log.topic(kind, { partitions: PARTITIONS })
  const letters = await log.topic(`dlq.${kind}`, {
    partitions: 1,
    config: { 'errors.deadletterqueue.group.enable': true },
  })
  const coordinator = await Client.connect({ host: '127.0.0.1', port })
  const donePath = join(report.directory, kind)
  for (const suffix of ['', '.closes', '.started']) writeFileSync(donePath + suffix, '')
  const linesOf = (suffix: string) =>
    readFileSync(donePath + suffix, 'utf8')
      .split('\n')
      .slice(0, -1)
  const protocol = random.oneOf(['consumer', 'classic'])

  async function launch(): Promise<NodeProcess> {
    const member = { bootstrap: `127.0.0.1:${port}`, kind, topic: kind, protocol, donePath, closeMs: CLOSE_MS }
    const argument = JSON.stringify({ ...member, seed: random.below(1e9) })
    const startedCount = linesOf('.started').length
    const command = [process.execPath, join(ROOT, 'test/verify/node-api/moody-member.mjs'), argument]
    const launched = new NodeProcess(command, { stderrPath: `${donePath}.stderr` })
    await until(() => linesOf('.started').length > startedCount, END_MS_MAX)
    return launched
  }

  /** Resolves to the records that the group will not get again. */
  async function passedRecords(): Promise<string[]> {
    const offsets =
      kind === 'work'
        ? (await log.admin.describeGroup(kind).catch(() => ({ offsets: [] }))).offsets.map((each) => ({
            ...each,
            metadata: '',
          }))
        : (await fetchOffsets(coordinator, [kind]))[0]!.offsets
    return offsets.flatMap(({ partition, offset, metadata }) => {
      const ranges = [{ start: 0, end: offset ?? 0 }, ...notesOfMetadata(offset ?? 0, metadata).finished]
      return ranges.flatMap(({ start, end }) => upTo(end - start).map((i) => `${partition} ${start + i}`))
    })
  }

  /** The commits are read first, so that whatever they pass was done before. */
  async function audit() {
    const passed = await passedRecords()
    const dead = new Set<string>()
    for await (const batch of letters.read(0)) {
      for (const headers of Array.from(batch, headersOf))
        dead.add(`${headers['__dlq.errors.partition']} ${headers['__dlq.errors.offset']}`)
    }
    const done = new Set(linesOf(''))
    const skipped = passed.filter((each) => !done.has(each) && !dead.has(each))
    if (skipped.length > 0) throw new Error(`${kind}: a commit has passed the unfinished records ${skipped.join(', ')}`)
    return { passedCount: passed.length, deadCount: dead.size }
  }

  const members = [await launch()]
  let killCount = 0
  for (const _ of upTo(rounds)) {
    const records = () => upTo(RECORDS_A_ROUND).map(() => ({ key: `${random.below(12)}`, value: 'a' }))
    await Promise.all(upTo(PARTITIONS).map((partition) => topic.appendMany(partition, records())))
    for (const __ of upTo(1 + random.below(10))) await Promise.all([audit(), sleep(200)])

    if (!members.every(({ isRunning }) => isRunning)) throw new Error(readFileSync(`${donePath}.stderr`, 'utf8'))
    if (members.length === MEMBERS_MAX || random.chance(2)) {
      const leaving = members.splice(random.below(members.length), 1)[0]!
      const isKilled = random.chance(2)
      killCount += Number(isKilled)
      await (isKilled ? leaving.kill() : leaving.stop())
    }
    if (members.length === 0 || !random.chance(3)) members.push(await launch())
  }

  const total = rounds * RECORDS_A_ROUND * PARTITIONS
  await until(async () => (await Promise.all([audit(), sleep(200)]))[0].passedCount === total, END_MS_MAX)
  await Promise.all(members.map((member) => member.stop()))
  const { deadCount } = await audit()
  coordinator.close()
  const closesMs = linesOf('.closes').map(Number)
  report.check(
    closesMs.every((ms) => ms <= CLOSE_MS + LATE_MS),
    `${kind}: through ${killCount} kills no commit has passed an unfinished record, and all ${total} are handled or ` +
      `among ${deadCount} dead letters; ${closesMs.length} closes took at most ${Math.max(...closesMs)} of ${CLOSE_MS} ms`,
  )
}
