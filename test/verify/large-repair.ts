// Is a whole segment with one bad sector repaired while its partition takes records?
//
//   npm run verify -- large-repair [--small]
//
// Three nodes with default settings get a segment of 1 GiB, or of 64 MiB with --small. One sector of the leader's file
// is zeroed, and a consumer reads there. A producer with acks=all goes on meanwhile.
import { createHash } from 'node:crypto'
import { createReadStream, statSync } from 'node:fs'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { connect } from '../../src/apps/node-api/index.ts'
import { createTopics } from '../kit/admin.ts'
import { millraceCommand } from '../kit/broker-process.ts'
import { Cluster } from '../kit/cluster.ts'
import { segmentsIn, zeroSector } from '../kit/damage.ts'
import { run } from '../kit/run.ts'
import { retry, until } from '../kit/until.ts'
import { verify } from './lib/verify.ts'

const VALUE = Buffer.alloc(512 << 10, 'v')
const SENDS_AT_ONCE = 16
const REPAIR_MS_MAX = 300_000

async function hashOf(path: string): Promise<string> {
  const hash = createHash('sha1')
  await pipeline(createReadStream(path), hash)
  return hash.digest('hex')
}

await verify('large-repair', {}, async ({ small }, { directory, check }) => {
  const segmentBytes = small ? 64 << 20 : 2 ** 30
  const cluster = await new Cluster(directory, { settings: { 'min.insync.replicas': 2 } }).startAll()
  const configs = { 'segment.bytes': segmentBytes }
  await cluster.withClient(1, (client) =>
    createTopics(client, [{ name: 'large', assignments: [cluster.ids], configs }]),
  )
  const connection = await connect({ bootstrap: cluster.ids.map(cluster.addressOf).join() })
  const topic = await connection.topic('large')
  const segmentsOf = (id: number) => segmentsIn(join(cluster.dataOf(id), 'large-0'))
  const send = () => Promise.all(Array.from({ length: SENDS_AT_ONCE }, () => topic.send({ value: VALUE })))
  for (let bytes = 0; bytes < segmentBytes; bytes += SENDS_AT_ONCE * VALUE.length) await send()
  await until(() => send().then(() => cluster.ids.every((id) => segmentsOf(id).length > 1)))

  const [path] = segmentsOf(1) as [string]
  const intact = await hashOf(path)
  const { size, ino } = statSync(path)
  const badOffset = Math.floor(size / VALUE.length / 2)
  zeroSector(path, (badOffset + 0.5) * VALUE.length)

  const startedMs = performance.now()
  let isRepaired = false
  const writing = (async () => {
    const waitsMs: number[] = []
    while (!isRepaired) {
      const sentMs = performance.now()
      await topic.send({ value: 'meanwhile' })
      waitsMs.push(performance.now() - sentMs)
    }
    return waitsMs
  })()
  const command = (...words: string[]) => run(millraceCommand([...words, '-b', cluster.addressOf(2)]))
  const read = await command('consume', 'large', '--from', `${badOffset - 2}`, '--count', '5', '--format', '%o ')
  check(
    read.code === 0 && read.stdout.trim().split(' ').length === 5,
    `a consumer gets the records there: ${read.stdout}${read.stderr}`,
  )
  await retry(async () => {
    if (statSync(path).ino === ino || (await command('status')).code !== 0) throw new Error('the repair is under way')
  }, REPAIR_MS_MAX)
  isRepaired = true
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(1)
  const waitsMs = await writing

  check(
    (await hashOf(path)) === intact,
    `the segment of ${size} bytes is as before, and the cluster healthy, after ${seconds} s`,
  )
  check(
    waitsMs.length > 1,
    `${waitsMs.length} records were acknowledged meanwhile, the slowest after ${waitsMs.reduce((a, b) => Math.max(a, b)).toFixed(0)} ms`,
  )
  await connection.close()
})
