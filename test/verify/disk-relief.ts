// Does the balancer relieve a full disk by another disk of the same broker, and use the network only when that is full?
// And can an operator free a disk that takes no more records?
//
//   npm run verify -- disk-relief     needs root
import { statfsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { logDirsOf } from '../../src/client/admin/disks.ts'
import { produceRecords } from '../../src/client/records.ts'
import { createTopics, partitionsOf } from '../kit/admin.ts'
import { millraceCommand } from '../kit/broker-process.ts'
import { Cluster } from '../kit/cluster.ts'
import { requestMove, whenMovesEnd } from '../kit/log-dirs.ts'
import { run } from '../kit/run.ts'
import { until } from '../kit/until.ts'
import { LoopDisk } from './lib/loop-disk.ts'
import { verify } from './lib/verify.ts'

const DISK_BYTES = 300 << 20
const PARTITIONS = [0, 1, 2, 3, 4, 5]
const VALUE = Buffer.alloc(900_000, 'v')
const RECORDS = 20
const RELIEF_MS_MAX = 120_000
const SETTINGS = { 'millrace.journal.bytes': 16 << 20, 'broker.heartbeat.interval.ms': 500 }

await verify('disk-relief', {}, async (_, { directory, check }) => {
  const disks = ['a', 'b'].map((name) => new LoopDisk(join(directory, name), 'ext4', DISK_BYTES))
  process.once('exit', () => {
    for (const disk of disks.splice(0)) disk.removeLazily()
  })
  const paths = disks.map(({ path }) => join(path, 'data'))
  class FirstHasTwoDisks extends Cluster {
    override settingsOf(id: number) {
      return { ...super.settingsOf(id), ...(id === 1 && { 'log.dirs': paths.join() }) }
    }
  }
  /** Another program takes so much of the disk that this share of it is used. */
  const fillTo = (number: number, share: number) => {
    const { blocks, bfree, bavail, bsize } = statfsSync(paths[number]!)
    const bytes = (share * (blocks - bfree + bavail) - (blocks - bfree)) * bsize
    writeFileSync(join(disks[number]!.path, 'other'), Buffer.alloc(Math.max(0, Math.floor(bytes)), 1), { flag: 'a' })
  }

  const cluster = await new FirstHasTwoDisks(directory, { ids: [1, 2], settings: SETTINGS }).startAll()
  const client = await cluster.connect(1)
  await createTopics(client, [{ name: 'orders', assignments: PARTITIONS.map(() => [1]) }])
  for (const partition of PARTITIONS)
    await until(async () => (await requestMove(client, 'orders', paths[0]!, partition)) === 0)
  await whenMovesEnd(client)
  for (const partition of PARTITIONS)
    for (let i = 0; i < RECORDS; i++) await produceRecords(client, 'orders', partition, [{ value: VALUE }])
  const counts = async () => (await logDirsOf(client)).map(({ replicas }) => replicas.length)
  const sentCount = async () =>
    (await partitionsOf(client, 'orders')).filter(({ replicaNodes }) => replicaNodes.includes(2)).length

  fillTo(0, 0.75)
  await until(async () => (await counts())[1]! > 0, RELIEF_MS_MAX)
  await whenMovesEnd(client)
  // The controller has planned several rounds by then.
  const hasSent = await until(async () => (await sentCount()) > 0, 20_000).then(
    () => true,
    () => false,
  )
  check(!hasSent, `the second disk has taken replicas, and no other broker has: the disks have ${await counts()}`)

  const millrace = (...words: string[]) => run(millraceCommand([...words, '-b', cluster.addressOf(1)]))
  await millrace('cluster', 'balance', 'pause')
  const { partition } = (await logDirsOf(client))[0]!.replicas[0]!
  const isAccepted = (value: Buffer | string) =>
    produceRecords(client, 'orders', partition, [{ value }]).then(
      () => true,
      () => false,
    )
  while (await isAccepted(VALUE));
  const moved = await millrace('disk', 'move', 'orders', `${partition}`, paths[1]!, '--broker', '1')
  check(moved.code === 0, `a replica leaves a disk that refuses records: ${moved.stdout}${moved.stderr}`)
  await until(() => isAccepted('again'), RELIEF_MS_MAX)
  check(true, 'it takes records again')
  await millrace('cluster', 'balance', 'resume')

  fillTo(1, 0.68)
  // The space of the moved replica returns over some seconds, and could take the disk below its limit again.
  await until(async () => {
    fillTo(0, 0.75)
    return (await sentCount()) > 0
  }, RELIEF_MS_MAX)
  check(true, 'when the second disk has no room either, replicas go to the other broker')
  client.close()
  await cluster.close()
  for (const disk of disks.splice(0)) await disk.remove()
})
