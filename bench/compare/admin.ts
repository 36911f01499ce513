// The admin requests whose duration is measured, or that wait until a topic can take load.
import { setTimeout as sleep } from 'node:timers/promises'
import { incrementalAlterConfigs, listOffsets } from '../../src/client/apis.ts'
import type { Client } from '../../src/client/client.ts'
import { produceRecords } from '../../src/client/records.ts'
import * as admin from '../../test/kit/admin.ts'
import { POLL_MS, type Server } from './server.ts'

const TOPIC_TIMEOUT_MS = 120_000
const LATEST = -1
const TOPIC = 2
const BROKER = 4
const SET = 0
const DELETE = 1

type Nodes = Pick<Server, 'ports'>
export type Topic = Pick<admin.NewTopic, 'replicationFactor' | 'configs'> & { partitions: number }

export function withFirstNode<Result>({ ports }: Nodes, action: (client: Client) => Promise<Result>): Promise<Result> {
  return admin.withClient({ port: ports[0]! }, action)
}

/** Resolves to whether every broker responds and lists all brokers. */
export async function isReady({ ports }: Nodes): Promise<boolean> {
  for (const port of ports) {
    const request = admin.withClient({ port }, (client) => admin.metadataOf(client, []), { timeoutMs: 5000 })
    if (
      (await request.then(
        ({ brokers }) => brokers.length,
        () => 0,
      )) < ports.length
    )
      return false
  }
  return true
}

/** Resolves when every partition has a leader. */
export async function createTopic(server: Nodes, name: string, topic: Topic): Promise<void> {
  const topics = [{ name, replicationFactor: 1, ...topic }]
  await withFirstNode(server, (client) => admin.createTopics(client, topics, TOPIC_TIMEOUT_MS))
  await untilLed(server, name, topic.partitions, TOPIC_TIMEOUT_MS)
}

export function deleteTopic(server: Nodes, name: string): Promise<void> {
  return withFirstNode(server, (client) => admin.deleteTopic(client, name))
}

/** Sets a config of a topic, or with null for the topic a default of all brokers. A null value deletes it. */
export async function setConfig(client: Client, topic: string | null, name: string, value: string | null) {
  const configs = [{ name, configOperation: value === null ? DELETE : SET, value }]
  const resources = [{ resourceType: topic === null ? BROKER : TOPIC, resourceName: topic ?? '', configs }]
  const { responses } = await client.request(incrementalAlterConfigs, { resources, validateOnly: false })
  const { errorCode, errorMessage } = responses[0]!
  if (errorCode !== 0) throw new Error(`${name} was not set, with error ${errorCode}: ${errorMessage}`)
}

/** Retries one record with acks=all until it is acknowledged. */
export async function untilProduced(server: Nodes, topic: string, timeoutMs: number): Promise<unknown> {
  const deadline = performance.now() + timeoutMs
  for (;;) {
    try {
      return await withFirstNode(server, (client) => produceRecords(client, topic, 0, [{ value: 'x' }]))
    } catch (error) {
      if (performance.now() > deadline) throw error
      await sleep(POLL_MS)
    }
  }
}

/** Metadata may name a leader that does not know it yet, so this waits until each partition serves ListOffsets. */
async function untilLed({ ports }: Nodes, name: string, count: number, timeoutMs: number): Promise<void> {
  const deadline = performance.now() + timeoutMs
  const partitions = Array.from({ length: count }, (_, partitionIndex) => ({
    partitionIndex,
    currentLeaderEpoch: -1,
    timestamp: LATEST,
  }))
  const request = { replicaId: -1, isolationLevel: 0, topics: [{ name, partitions }], timeoutMs: 30_000 }
  const led = new Set<number>()
  for (;;) {
    for (const port of ports) {
      const { topics } = await admin.withClient({ port }, (client) => client.request(listOffsets, request))
      for (const { errorCode, partitionIndex } of topics[0]!.partitions) if (errorCode === 0) led.add(partitionIndex)
    }
    if (led.size === count) return
    if (performance.now() > deadline) throw new Error(`topic ${name}: ${count - led.size} partitions have no leader`)
    await sleep(POLL_MS)
  }
}
