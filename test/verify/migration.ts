// Can a cluster of Apache Kafka with its default settings and features be replaced while it serves? Each of three nodes
// comes back as millrace on the same directory, and then as Kafka again. Java clients run a classic, a consumer, a
// share and a streams group meanwhile.
//
//   npm run verify -- migration [--keep]     needs a JDK, and Maven once
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { compiled, jarsOf } from '../../scripts/clients/lib/java.ts'
import { listGroups } from '../../src/client/apis.ts'
import { millraceCommand } from '../kit/broker-process.ts'
import { startCluster } from '../kit/cluster.ts'
import { KAFKA_VERSION, QUICK_JVM } from '../kit/kafka.ts'
import { NodeProcess } from '../kit/node-process.ts'
import { runToEnd } from '../kit/run.ts'
import { retry, until } from '../kit/until.ts'
import { verify } from './lib/verify.ts'

const KINDS = ['classic', 'consumer', 'share', 'streams']
/** These read every number. `counts` reads the output of the streams group. */
const READERS = ['classic', 'consumer', 'share', 'counts']
const STEP_MS_MAX = 180_000

await verify('migration', {}, async (_, { directory, check }) => {
  const jars = jarsOf([`org.apache.kafka:kafka-streams:${KAFKA_VERSION}`])
  const classes = compiled(new URL('./migration/Groups.java', import.meta.url), jars)
  const replaced = new Set<number>()
  const cluster = await startCluster(directory, { isKafka: (id) => !replaced.has(id) })
  const bootstrap = cluster.ids.map(cluster.addressOf).join()
  const millrace = (line: string) => runToEnd(millraceCommand([...line.split(' '), '--bootstrap', bootstrap]))
  for (const topic of ['numbers', 'counts', 'dlq.numbers --config errors.deadletterqueue.group.enable=true'])
    await millrace(`topic create ${topic} --partitions 3 --replication-factor 3`)
  await millrace(
    'config set --group share share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dlq.numbers errors.deadletterqueue.copy.record.enable=true',
  )
  const clients = new NodeProcess(['java', ...QUICK_JVM, '-cp', `${jars}:${classes}`, 'Groups', bootstrap, directory], {
    stderrPath: join(directory, 'clients.stderr'),
  })
  const seenBy = (name: string) => {
    if (!clients.isRunning) throw new Error(`a client has failed: ${clients.log}`)
    return Array.from(clients.output.matchAll(new RegExp(`^${name} (\\d+)\n`, 'gm')), ([, number]) => Number(number))
  }

  await goesOn('all nodes are Kafka')
  for (const id of [...cluster.ids, ...cluster.ids]) {
    await cluster.stop(id)
    if (!replaced.delete(id)) replaced.add(id)
    await cluster.start(id)
    await goesOn(`node ${id} is ${replaced.has(id) ? 'millrace' : 'Kafka again'}`)
  }
  writeFileSync(join(directory, 'enough'), '')
  const total = Number((await clients.waitForOutput(/^total (\d+)\n/m))[1])
  await reach(total)
  for (const name of ['classic', 'consumer'])
    check(seenBy(name).length === total, `the ${name} group has read each of ${total} records once`)
  check(
    seenBy('counts').length === total && seenBy('counts').every((count, i) => count === i + 1),
    'the streams group has counted each once',
  )
  check(
    seenBy('letters').every((number) => number % 10 === 0),
    `the share group has had each in ${seenBy('share').length} deliveries, and exactly the rejected ones are dead letters`,
  )

  async function reach(last: number): Promise<void> {
    const countOf = (name: string) => new Set(seenBy(name).filter((number) => number <= last)).size
    for (const name of READERS) await until(() => countOf(name) === last, STEP_MS_MAX, `${name} to reach ${last}`)
    await until(() => countOf('letters') >= Math.floor(last / 10), STEP_MS_MAX, `the dead letters up to ${last}`)
  }

  async function goesOn(step: string): Promise<void> {
    await retry(() => millrace('status'), STEP_MS_MAX)
    await reach(seenBy('sent').length + 50)
    const listed = await Promise.all(
      cluster.ids.map((id) =>
        cluster.withClient(id, (client) => client.request(listGroups, { statesFilter: [], typesFilter: [] })),
      ),
    )
    const groups = listed.flatMap((each) => each.groups)
    const hasKinds = KINDS.every((kind) =>
      groups.some(({ groupId, groupType }) => groupId === kind && groupType === kind),
    )
    const hasLevels = /metadata.version +33 .*share.version +2 /s.test(await millrace('feature list'))
    check(hasKinds && hasLevels, `${step}: groups of all kinds go on, at metadata.version 33 and share.version 2`)
  }
})
