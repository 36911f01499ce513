// Plans topics: which are created, get partitions or configs, or are deleted.

import { Operation } from '../../../base/model/acl.ts'
import type { MetadataResponseTopic } from '../../../base/wire/generated/03-metadata.ts'
import { TOPIC } from '../../../client/admin/configs.ts'
import { errorLines } from '../../../client/admin/errors.ts'
import { lackingOnCluster } from '../../../client/admin/health/rights.ts'
import { countHiddenTopics, hiddenInWords } from '../../../client/admin/hidden.ts'
import { describeStoredConfigs } from '../../../client/admin/stored-configs.ts'
import { createTopic, deleteTopicsNamed, topicsOf } from '../../../client/admin/topics.ts'
import { type Client, RefusedError } from '../../../client/client.ts'
import { type FoundPartition, findPlacement } from '../cluster/placement.ts'
import { addPartitionsUnlessHarmful } from '../topic/new-partitions.ts'
import { configStep } from './config-step.ts'
import type { Change, Plan, Prunable, Step } from './plan.ts'
import type { WantedTopic } from './wanted.ts'

/** The configs of a topic take kilobytes, and a response must fit into the broker's memory. */
const DESCRIBED_AT_ONCE = 500

export async function planTopics(
  client: Client,
  wanted: readonly WantedTopic[],
  prune: readonly Prunable[],
  force: boolean,
): Promise<Plan> {
  const present = new Map((await topicsOf(client, null)).map((topic) => [topic.name ?? '', topic]))
  const described = await configsOfTopics(
    client,
    wanted.filter(({ name }) => present.has(name)),
  )
  const factorOtherThan = factorFinder(client)
  const steps: Step[] = []
  const refusals: string[] = []
  for (const topic of wanted) {
    const { name, source, partitions, replicationFactor } = topic
    const refuse = (...lines: string[]) => refusals.push(...lines.map((line) => `${source}: ${line}`))
    const old = present.get(name)
    if (old === undefined) {
      steps.push(creation(topic))
      continue
    }
    const { errorCode, errorMessage, configs } = described.get(name)!
    refuse(...errorLines(name, old.errorCode || errorCode, errorMessage || null))
    const count = old.partitions.length
    if (partitions !== undefined && partitions < count)
      refuse(`${name} has ${count} partitions, and cannot go down to ${partitions}: partitions are never removed`)
    if (partitions !== undefined && partitions > count) steps.push(morePartitions(topic, count, partitions, force))
    const otherFactor = replicationFactor === undefined ? undefined : await factorOtherThan(replicationFactor, old)
    if (otherFactor !== undefined) {
      const found = `${name} has replication factor ${otherFactor}, not ${replicationFactor}`
      refuse(`${found}: only a reassignment changes that, such as \`millrace cluster spread --replication-factor\``)
    }
    steps.push(configStep(topic, configs, prune.includes('configs')))
  }
  const named = new Set(wanted.map(({ name }) => name))
  // Brokers and services such as a schema registry keep their state in topics that begin with an underscore.
  const others = [...present.keys()].filter((name) => !named.has(name) && !name.startsWith('_'))
  return { steps: [...steps, ...(prune.includes('topics') ? others.map(deletion) : [])], refusals }
}

/** A user without Describe on the cluster manages only some topics, and may not know whether there are others. */
export async function unprunedLines(client: Client): Promise<string[]> {
  if ((await lackingOnCluster(client, [Operation.Describe])).length > 0) return []
  const count = await countHiddenTopics(client)
  return count === 0 ? [] : [`${hiddenInWords(count)}, so those are not pruned`]
}

/**
 * A partition that is being moved has a replica more in the metadata, so a difference is checked against the
 * reassignments.
 */
function factorFinder(client: Client) {
  let placed: Promise<ReadonlyMap<string, FoundPartition[]> | null> | undefined
  return async (wanted: number, { name, partitions }: MetadataResponseTopic): Promise<number | undefined> => {
    const listed = partitions.map(({ replicaNodes }) => replicaNodes.length).find((factor) => factor !== wanted)
    if (listed === undefined) return undefined

    // A user who may not list the reassignments gets the verdict of the metadata.
    placed ??= findPlacement(client).then(
      (placement) => Map.groupBy(placement.partitions, ({ topic }) => topic),
      (error) => (error instanceof RefusedError ? null : Promise.reject(error)),
    )
    const byTopic = await placed
    if (byTopic === null) return listed
    return byTopic.get(name!)?.find(({ replicas }) => replicas.length !== wanted)?.replicas.length
  }
}

async function configsOfTopics(client: Client, topics: readonly WantedTopic[]) {
  const left = topics.map(({ name }) => ({ resourceType: TOPIC, resourceName: name, configurationKeys: null }))
  const results = []
  while (left.length > 0) {
    const request = { resources: left.splice(0, DESCRIBED_AT_ONCE), includeSynonyms: true, includeDocumentation: false }
    results.push(...(await client.request(describeStoredConfigs, request)).results)
  }
  return new Map(results.map((result) => [result.resourceName, result]))
}

function creation({ name, source, partitions, replicationFactor, configs }: WantedTopic): Step {
  const change: Change = { action: 'add', kind: 'topic', name }
  const values = [['partitions', partitions] as const, ['replication-factor', replicationFactor] as const, ...configs]
  const config = Array.from(configs, ([name, value]) => ({ name, value }))
  return {
    source,
    changes: [change, ...values.flatMap(([key, to]) => (to === undefined ? [] : { ...change, key, to: `${to}` }))],
    send: async (client, validateOnly) =>
      (await createTopic(client, name, { partitions, replicationFactor, config }, validateOnly)).errors,
  }
}

function morePartitions({ name, source }: WantedTopic, from: number, to: number, force: boolean): Step {
  const note = 'keys move to other partitions'
  return {
    source,
    changes: [{ action: 'change', kind: 'topic', name, key: 'partitions', from: `${from}`, to: `${to}`, note }],
    send: async (client, dryRun) => (await addPartitionsUnlessHarmful(client, name, to, { dryRun, force })).errors,
  }
}

function deletion(name: string): Step {
  return {
    changes: [{ action: 'delete', kind: 'topic', name, deletes: 'all its records' }],
    send: async (client, validateOnly) => (await deleteTopicsNamed(client, [name], validateOnly)).errors,
  }
}
