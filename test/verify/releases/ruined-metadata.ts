// A release before 0.6.0 commits a group config that no node can read, and its nodes exit at every start. This build
// must start on what they have left, say what it has set aside, and have all the rest.
import { cpSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { Operation, ResourceType } from '../../../src/base/model/acl.ts'
import { incrementalAlterConfigsApi } from '../../../src/base/wire/generated/44-incremental-alter-configs.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { millraceCommand, startBroker } from '../../kit/broker-process.ts'
import { Client } from '../../kit/client.ts'
import { Cluster } from '../../kit/cluster.ts'
import { unexpectedExits } from '../../kit/node-process.ts'
import { run, runToEnd } from '../../kit/run.ts'
import { aclOf, createAcls } from '../../kit/security.ts'
import { QUICK_SETTINGS } from '../../kit/settings.ts'
import { until } from '../../kit/until.ts'
import type { Report } from '../lib/verify.ts'

const TAGS = 'streams.rack.aware.assignment.tags'
const SET_ASIDE = `It was a change of the config \\"${TAGS}\\" of the group \\"shop\\", and has no effect`
const SETTINGS = {
  ...QUICK_SETTINGS,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}

export async function checkRuinedMetadata(release: string, directory: string, report: Report): Promise<void> {
  mkdirSync(directory)
  await checkLoneNode(release, join(directory, 'lone'), report)
  await checkCluster(release, directory, report)
}

async function checkLoneNode(release: string, directory: string, report: Report): Promise<void> {
  const earlier = await startBroker({ directory, settings: SETTINGS, release })
  await fillAndRuin(earlier.port, 1)
  await earlier.exited
  const segment = join(directory, '__cluster_metadata-0', `${'0'.repeat(20)}.log`)
  const dump = await runToEnd(millraceCommand(['log', 'dump', '--records', segment]))
  report.check(dump.includes(`setAside`), 'log dump names the record that is set aside')

  // The second start reads the snapshot that the first has made.
  const settings = { ...SETTINGS, 'metadata.log.max.record.bytes.between.snapshots': 1 }
  const broker = await startBroker({ directory, settings })
  report.check(broker.log.includes(SET_ASIDE), 'a lone node says what it has set aside')
  await checkContents('a lone node that the release has ruined', broker.port, report)
  await broker.stop()
  const restarted = await startBroker({ directory, settings: SETTINGS, release })
  await checkContents('the release, on a snapshot of this build,', restarted.port, report)
  await restarted.kill()
}

async function checkCluster(release: string, directory: string, report: Report): Promise<void> {
  let isUpgraded = false
  const launch = () => (isUpgraded ? {} : { release })
  const cluster = await new Cluster(directory, { settings: SETTINGS, launch }).startAll()
  const leader = await cluster.activeController()
  await fillAndRuin(cluster.portOf(1), 3)
  await until(() => unexpectedExits.length > 0, 30_000, 'the exit of a node')
  await Promise.all(cluster.ids.map((id) => cluster.kill(id)))
  report.say(unexpectedExits.splice(0)[0]!.slice(0, 160))
  const copy = join(directory, 'rescued')
  cpSync(cluster.dataOf(leader), copy, { recursive: true })

  isUpgraded = true
  await Promise.all(cluster.ids.map((id) => cluster.start(id)))
  const haveAllSaid = cluster.ids.every((id) => cluster.processOf(id).log.includes(SET_ASIDE))
  report.check(haveAllSaid, 'three nodes say what they have set aside')
  await checkContents('a cluster that the release has ruined', cluster.portOf(1), report)
  await cluster.close()

  const rescue = await run(
    millraceCommand(['cluster', 'rescue', '/dev/null'], { ...cluster.settingsOf(leader), 'log.dirs': copy }),
  )
  report.check(rescue.code === 0, `cluster rescue works on such a node ${rescue.stderr}`)
}

/** The second append makes the value too long. */
async function fillAndRuin(port: number, replicas: number): Promise<void> {
  const address = `127.0.0.1:${port}`
  await millrace(
    `topic create orders --partitions 1 --replication-factor ${replicas} --config retention.ms=-1`,
    address,
  )
  await runToEnd(millraceCommand(['produce', 'orders', '-b', address]), { input: 'one\ntwo\n' })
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
