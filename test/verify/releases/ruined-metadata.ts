// A release before 0.6.0 commits a group config that no node can read, and its nodes exit at every start. This build
// must start on what they have left, say what it has set aside, and have all the rest.
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Operation, ResourceType } from '../../../src/base/model/acl.ts'
import { incrementalAlterConfigsApi } from '../../../src/base/wire/generated/44-incremental-alter-configs.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { formatMillrace, millraceCommand } from '../../kit/broker-process.ts'
import { Client } from '../../kit/client.ts'
import { Cluster } from '../../kit/cluster.ts'
import { unexpectedExits } from '../../kit/node-process.ts'
import { run, runToEnd } from '../../kit/run.ts'
import { aclOf, createAcls } from '../../kit/security.ts'
import { QUICK_SETTINGS } from '../../kit/settings.ts'
import { retry, until } from '../../kit/until.ts'
import type { Release } from '../lib/releases.ts'
import type { Report } from '../lib/verify.ts'
import { type DataCase, NO_EXPIRY, startOnFixture } from './data-case.ts'

const TAGS = 'streams.rack.aware.assignment.tags'
const SET_ASIDE = `It was a change of the config \\"${TAGS}\\" of the group \\"shop\\", and has no effect`
const SETTINGS = {
  ...QUICK_SETTINGS,
  ...NO_EXPIRY,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}

/** This is the last release with the fault. Its nodes have ended by themselves. */
const endsOf = ({ version }: Release) => (version === '0.5.0' ? (['kill'] as const) : [])

export const RUINED_NODE: DataCase = {
  name: 'ruined-node',
  endsOf,

  async write({ folder }, built) {
    const broker = await startOnFixture({ directory: join(folder, 'data'), settings: SETTINGS, release: built })
    await fillAndRuin(built, broker.port, 1)
    await broker.exited
  },

  async check({ folder }, report) {
    const directory = join(folder, 'data')
    const segment = join(directory, '__cluster_metadata-0', `${'0'.repeat(20)}.log`)
    const dump = await runToEnd(millraceCommand(['log', 'dump', '--records', segment]))
    report.check(dump.includes('setAside'), 'log dump names the record that is set aside')

    // The second start reads the snapshot that the first has made.
    const settings = { ...SETTINGS, 'metadata.log.max.record.bytes.between.snapshots': 1 }
    const broker = await startOnFixture({ directory, settings })
    report.check(broker.log.includes(SET_ASIDE), 'a lone node says what it has set aside')
    await checkContents('a lone node that the release has ruined', broker.port, report)
    await broker.stop()
    const restarted = await startOnFixture({ directory, settings: SETTINGS })
    await checkContents('that node, from its snapshot,', restarted.port, report)
    await restarted.kill()
  },
}

/** Its metadata also has the registrations of nodes that could not register today. */
export const RUINED_CLUSTER: DataCase = {
  name: 'ruined-cluster',
  endsOf,

  async write({ folder }, built) {
    const cluster = new Cluster(folder, { settings: SETTINGS, launch: () => ({ release: built }) })
    await cluster.assignPorts()
    for (const id of cluster.ids) await formatMillrace(cluster.settingsOf(id), { release: built })
    await Promise.all(cluster.ids.map((id) => cluster.start(id)))
    const status = await retry(() => inRelease(built, cluster.portOf(1), 'status'))
    writeFileSync(join(folder, 'active-controller.txt'), /node (\d+) is active/.exec(status)![1]!)
    await fillAndRuin(built, cluster.portOf(1), 3)
    await until(() => unexpectedExits.length > 0, 30_000, 'the exit of a node')
    await cluster.close()
    unexpectedExits.splice(0)
  },

  async check({ folder }, report) {
    const cluster = new Cluster(folder, { settings: SETTINGS })
    const leader = Number(readFileSync(join(folder, 'active-controller.txt'), 'utf8'))
    const copy = join(folder, 'rescued')
    cpSync(cluster.dataOf(leader), copy, { recursive: true })

    await cluster.startAll()
    const haveAllSaid = cluster.ids.every((id) => cluster.processOf(id).log.includes(SET_ASIDE))
    report.check(haveAllSaid, 'three nodes say what they have set aside')
    await checkContents('a cluster that the release has ruined', cluster.portOf(1), report)
    await cluster.close()

    const rescue = await run(
      millraceCommand(['cluster', 'rescue', '/dev/null'], { ...cluster.settingsOf(leader), 'log.dirs': copy }),
    )
    report.check(rescue.code === 0, `cluster rescue works on such a node ${rescue.stderr}`)
  },
}

function inRelease(built: string, port: number, line: string, input = ''): Promise<string> {
  return runToEnd(millraceCommand([...line.split(' '), '-b', `127.0.0.1:${port}`], {}, { release: built }), { input })
}

/** The second append makes the value too long. */
async function fillAndRuin(built: string, port: number, replicas: number): Promise<void> {
  await inRelease(built, port, `topic create orders -p 1 --replication-factor ${replicas} --config retention.ms=-1`)
  await inRelease(built, port, 'produce orders', 'one\ntwo\n')
  const client = await Client.connect(port)
  await createAcls(client, [aclOf('alice', Operation.Read, ResourceType.Topic, 'orders')])
  const append = (letter: string) => {
    const configs = [{ name: TAGS, configOperation: 2, value: letter.repeat(20_000) }]
    const resources = [{ resourceType: 32, resourceName: 'shop', configs }]
    return client.call(incrementalAlterConfigsApi, { resources, validateOnly: false })
  }
  await append('a')
  append('b').catch(() => undefined)
}

async function checkContents(subject: string, port: number, { check }: Report): Promise<void> {
  const outputOf = async (line: string) => (await millrace(line, `127.0.0.1:${port}`)).join('\n')
  const records = await outputOf('consume orders --from-beginning --until-end')
  check(records.startsWith('exit 0\none\ntwo'), `${subject} has its records`)
  check(/User:alice +Topic +orders/.test(await outputOf('acl list')), `${subject} has its ACL`)
  check(
    / a{20000}\s/.test(await outputOf('config describe --group shop')),
    `${subject} has the config's previous value`,
  )
}
