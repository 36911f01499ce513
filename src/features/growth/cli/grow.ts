// `millrace topic grow`: multiplies a topic's partitions with its keys in order, and manages such a topic.
import { type Command, InvalidArgumentError, Option } from 'commander'
import { changing, type RemoteOptions, type Result, runRemote, usingCluster } from '../../../apps/cli/remote.ts'
import { shownText } from '../../../apps/cli/table.ts'
import type { Terminal } from '../../../apps/cli/terminal.ts'
import { CLIENTS_OF_HASH, KEY_HASHES } from '../../../base/model/key-hashes.ts'
import { listAllGroups } from '../../../client/admin/groups.ts'
import { callController } from '../../../client/admin/private-calls.ts'
import { type Client, RefusedError } from '../../../client/client.ts'
import { ConnectionError } from '../../../client/connection.ts'
import { NO_TIMEOUT } from '../../../client/routing/brokers.ts'
import { growTopic } from '../admin/grow.ts'
import { checkHash, type GrowthOptions, type GrowthPlan, planGrowth } from '../admin/plan.ts'
import { FORGET_GROWTH, RELEASE_GROUP, SET_KEY_HASH } from '../model/calls.ts'

interface GrowOptions extends RemoteOptions, Partial<GrowthOptions> {
  readonly release?: string
  readonly hold?: string
  readonly forget?: boolean
}

/** More would exceed the partitions of one request, even for a topic that has one. */
const TIMES_MAX = 1_000_000
/** A user who has waited this long for the copy of a compacted topic is told why. */
const COPY_NOTICE_MS = 3000

export function addGrowCommand(topic: Command, terminal: Terminal): void {
  const alone = (flags: string, description: string, name: string) =>
    new Option(flags, description).conflicts(
      ['times', 'hash', 'force', 'dryRun', 'release', 'hold', 'forget'].filter((other) => other !== name),
    )
  const grow: Command = changing(
    topic.command('grow').description("Multiply a topic's partitions, and keep each key's records in order."),
  )
    .argument('<topic>')
    .option('--times <count>', 'multiply the number of partitions by this', parseTimes)
    .addOption(
      new Option('--hash <name>', "the producers' hash; without --times, correct that of a grown topic").choices(
        KEY_HASHES,
      ),
    )
    .option('--force', 'go on with the named hash although the check objects, or cannot see all clients')
    .addOption(alone('--release <group>', 'give the group all partitions now, out of order', 'release'))
    .addOption(alone('--hold <group>', 'make a released group wait for the order again', 'hold'))
    .addOption(alone('--forget', 'give the order up: hold no group, and take any key in any partition', 'forget'))
    .action((name: string, options: GrowOptions) => {
      const { times, hash, release, hold, forget, force, dryRun } = options
      if (
        [times, hash, release, hold, forget].every((each) => each === undefined) ||
        (times === undefined && (dryRun || (force && hash === undefined)))
      )
        return grow.error("error: '--times <count>' must be given")
      // The lines of a plan say themselves that nothing has happened.
      return runRemote({ ...options, dryRun: false }, terminal, (client) =>
        resultOrRefusal(client, name, options, terminal),
      )
    })
}

async function resultOrRefusal(
  client: Client,
  topic: string,
  options: GrowOptions,
  terminal: Terminal,
): Promise<Result> {
  const { times } = options
  try {
    return await (times === undefined
      ? alterGrowth(client, topic, options)
      : grow(client, topic, { ...options, times }, terminal))
  } catch (error) {
    if (!(error instanceof RefusedError)) throw error
    return { json: null, text: '', errors: [shownText(`${topic}: ${error.message}`)] }
  }
}

function grow(
  client: Client,
  topic: string,
  options: GrowOptions & GrowthOptions,
  terminal: Terminal,
): Promise<Result> {
  const { dryRun = false } = options
  let isTold = false
  const keepsWaiting = (waitedMs: number) => {
    if (!isTold && waitedMs >= COPY_NOTICE_MS)
      terminal.writeError(`${topic} is being copied to its new partitions, also if this command ends`)
    isTold ||= waitedMs >= COPY_NOTICE_MS
    return true
  }
  return usingCluster(client, NO_TIMEOUT, async (cluster) => {
    const plan = await planGrowth(cluster, client, topic, options).catch((error) => {
      // A growth cannot be taken back, so the user must know whether to run the command again.
      if (error instanceof ConnectionError && !dryRun) terminal.writeError(`${topic} has not been changed`)
      throw error
    })
    if (!dryRun) await growTopic(cluster, plan, keepsWaiting)
    return {
      json: { ...plan, ...(dryRun && { isDryRun: true }) },
      text: planInWords(plan, dryRun).map(shownText).join('\n'),
      warnings: plan.warnings.map(shownText),
    }
  })
}

function planInWords(plan: GrowthPlan, isDryRun: boolean): string[] {
  const { topic, from, to, hash, sampledKeys, producers, heldGroups, unheldReaders } = plan
  return [
    isDryRun
      ? `${topic} can grow from ${from} to ${to} partitions (dry run)`
      : `grew ${topic} from ${from} to ${to} partitions`,
    `hash: ${hash}, the default of ${CLIENTS_OF_HASH[hash]}; ${sampledKeys} keys were sampled`,
    ...(plan.isCompacted
      ? ['compacted: the new partitions get the records of their keys, and the old ones drop them']
      : []),
    ...producers.map((producer) => `producer: ${producer}`),
    ...heldGroups.map((group) => `in order: group ${group}`),
    ...unheldReaders.map(({ reader, reason }) => `NOT in order: ${reader}: ${reason}`),
  ]
}

async function alterGrowth(
  client: Client,
  topic: string,
  { release, hold, hash, force }: GrowOptions,
): Promise<Result> {
  const group = release ?? hold
  if (group !== undefined) {
    const isReleased = release !== undefined
    await callController(client, RELEASE_GROUP, { topic, group, isReleased })
    const text = isReleased
      ? `released ${group}: it reads ${topic} without order`
      : `${group} reads ${topic} in order from its next rebalance on`
    const { listed } = await usingCluster(client, NO_TIMEOUT, (cluster) => listAllGroups(cluster))
    const warnings = listed.some(({ groupId }) => groupId === group)
      ? []
      : [shownText(`there is no group ${group} yet`)]
    return { json: { topic, group, isReleased }, text: shownText(text), warnings }
  }
  if (hash !== undefined) {
    if (!force) await usingCluster(client, NO_TIMEOUT, (cluster) => checkHash(cluster, client, topic, hash))
    await callController(client, SET_KEY_HASH, { topic, hash })
    return { json: { topic, hash }, text: `${topic} now takes keys as ${hash} places them` }
  }
  await callController(client, FORGET_GROWTH, { topic })
  return {
    json: { topic, isForgotten: true },
    text: `forgot the growth of ${topic}: its keys have no order across partitions`,
  }
}

function parseTimes(text: string): number {
  const times = Number(text)
  if (!/^\d+$/.test(text) || times < 2 || times > TIMES_MAX)
    throw new InvalidArgumentError(`It must be a whole number from 2 to ${TIMES_MAX}.`)
  return times
}
