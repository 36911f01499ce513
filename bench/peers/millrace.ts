// millrace with the interface of a peer: one node or three, each of them broker and controller.
//
//   default     no settings
//   fsync       the same, under the name that gives Apache Kafka this guarantee too
//   cache       default, with Apache Kafka's guarantee: batches are acknowledged from the page cache
//   two-shards  the default on three cores
//   tuned       one shard, since the load generator takes the other core, and a journal four times as large
//   os          tuned, with the guarantee of `cache`
//   acls        default, with the authorizer and 10,000 ACLs, of which one allows the load
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { STANDARD_AUTHORIZER } from '../../src/base/config/security/classes.ts'
import { ALL_OPERATIONS, Operation, PatternType, Permission, ResourceType } from '../../src/base/model/acl.ts'
import { type BrokerOptions, formatMillrace, millraceCommand } from '../../test/kit/broker-process.ts'
import { Client } from '../../test/kit/client.ts'
import { Cluster } from '../../test/kit/cluster.ts'
import { aclOf, createAcls } from '../../test/kit/security.ts'
import { isReady } from '../compare/admin.ts'
import type { StartOptions } from '../compare/peer.ts'
import { ServerProcesses } from '../compare/server.ts'

const READY_TIMEOUT_MS = 120_000
const ACLS = 10_000
const ROOT = fileURLToPath(new URL('../..', import.meta.url))

/** A tuned cluster has the same sessions as in kafka.ts. */
const TUNED_SESSIONS = { 'broker.heartbeat.interval.ms': 500, 'broker.session.timeout.ms': 3000 }

const UNTUNED = ['default', 'fsync', 'cache']

const tuned = { 'millrace.shards': 1, 'millrace.journal.bytes': 268_435_456 }

export const settings = {
  default: {},
  fsync: {},
  cache: { 'millrace.durability': 'os' },
  'two-shards': { 'millrace.shards': 2 },
  tuned,
  acls: { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': true },
  os: { ...tuned, 'millrace.durability': 'os' },
}

export const name = 'millrace'
export const title = 'millrace'
/** It gets as long as Kafka, since both have a JIT compiler. */
export const warmUpSecondsMax = 90
export const syncedTopic = { 'millrace.durability': 'durable' }

export function install(release = ROOT): string {
  return `millrace ${JSON.parse(readFileSync(join(release, 'package.json'), 'utf8')).version} on Node ${process.version}`
}

/** `release` is the folder of the built millrace that runs, and `host` may make it see another machine. */
export async function start(
  { directory, settings: chosen, nodes = 1, overrides }: StartOptions,
  release = ROOT,
  host: Pick<BrokerOptions, 'nodeArguments' | 'environment'> = {},
) {
  const all = {
    ...settings[chosen as keyof typeof settings],
    ...(nodes > 1 && !UNTUNED.includes(chosen) && TUNED_SESSIONS),
    ...overrides,
  }
  const ids = Array.from({ length: nodes }, (_, index) => index + 1)
  // The kit only plans the cluster: its own launcher would change settings.
  const plan = new Cluster(directory, { ids, settings: all })
  await plan.assignPorts()
  // A single node has no quorum settings, and formats its directory itself.
  const single = { listeners: `PLAINTEXT://${plan.addressOf(1)}`, 'log.dirs': plan.dataOf(1), ...all }
  const members = nodes === 1 ? [single] : ids.map((id) => plan.settingsOf(id))
  if (nodes > 1) for (const member of members) await formatMillrace(member, { release })
  const server = await new ServerProcesses({
    name: `${title}${release === ROOT ? '' : ' before'} (${chosen})`,
    directory,
    ports: ids.map(plan.portOf),
    settings: { version: install(release), nodes, ...all },
    commands: members.map((member) => millraceCommand(['start'], member, { release, ...host })),
    environment: host.environment,
  }).ready(isReady, READY_TIMEOUT_MS)
  if (chosen === 'acls') await addAcls(plan.portOf(1))
  return server
}

/** Half of them are for prefixes, and a tenth are denies. */
async function addAcls(port: number): Promise<void> {
  const others = Array.from({ length: ACLS - 1 }, (_, i) =>
    aclOf(`user-${i % 500}`, Operation.Write, ResourceType.Topic, `team-${i}`, {
      patternType: i % 2 === 0 ? PatternType.Literal : PatternType.Prefixed,
      permissionType: i % 10 === 0 ? Permission.Deny : Permission.Allow,
    }),
  )
  const client = await Client.connect(port)
  await createAcls(client, [...others, aclOf('ANONYMOUS', ALL_OPERATIONS, ResourceType.Topic, '*')])
  client.close()
}
