// A topic and a share group whose state is initialized, as the group's coordinator does it when the first member joins.
import { onTestFinished } from 'vitest'
import { SHARE_STATE_TOPIC } from '../../../src/base/model/ids.ts'
import { initializeShareGroupStateApi } from '../../../src/base/wire/generated/83-initialize-share-group-state.ts'
import { readShareGroupStateSummaryApi } from '../../../src/base/wire/generated/87-read-share-group-state-summary.ts'
import { incrementalAlterConfigs } from '../../../src/client/apis.ts'
import { type Client, throwIfError } from '../../../src/client/client.ts'
import { produceRecords } from '../../../src/client/records.ts'
import type { ShareFetched, SharePartitionRequest, ShareResult } from '../../../src/client/share-requests.ts'
import { RESOURCE_GROUP } from '../../../src/cluster/metadata/configs.ts'
import { connect, createTopics, metadataOf, type NewTopic } from '../../kit/admin.ts'
import type { NodeSettings } from '../../kit/settings.ts'
import { ShareSession } from '../../kit/share-client.ts'
import { retry } from '../../kit/until.ts'

export const SETTINGS = {
  'millrace.shards': 2,
  'share.coordinator.state.topic.num.partitions': 2,
  'group.share.min.record.lock.duration.ms': 1000,
  'millrace.http.listener': '127.0.0.1:0',
}
/** A fetch that must get records waits this long at most. */
export const WAIT = { maxWaitMs: 10_000 }

let queueCount = 0

export type Queue = Awaited<ReturnType<typeof newQueue>>

/** The topic and the group have one name. A start of -1 leaves it to `share.auto.offset.reset`. */
export async function newQueue(
  server: { readonly port: number },
  {
    group = {},
    startOffset = 0,
    ...topic
  }: Omit<NewTopic, 'name'> & { group?: NodeSettings; startOffset?: number } = {},
) {
  const name = `jobs-${++queueCount}`
  const client = await connect(server)
  onTestFinished(() => client.close())
  await createTopics(client, [{ name, partitions: 1, ...topic }])
  const { topicId, partitions: described } = (await metadataOf(client, [name])).topics[0]!
  const partitions: SharePartitionRequest[] = described.map((_, partition) => ({ topicId, partition }))
  const stateRequest = <Fields>(fields: Fields) => ({
    groupId: name,
    topics: [{ topicId, partitions: partitions.map(({ partition }) => ({ partition, ...fields })) }],
  })
  const queue = {
    name,
    client,
    partitions,
    first: partitions[0]!,
    configure: (configs: NodeSettings) => configure(client, name, configs),
    initialize: (stateEpoch: number, startOffset: number) =>
      retry(async () => {
        const { results } = await client.request(
          initializeShareGroupStateApi,
          stateRequest({ stateEpoch, startOffset }),
        )
        for (const { errorCode } of results[0]!.partitions) throwIfError(errorCode)
      }),
    async storedStart(): Promise<number> {
      const { results } = await client.request(readShareGroupStateSummaryApi, stateRequest({ leaderEpoch: -1 }))
      return results[0]!.partitions[0]!.startOffset
    },
    /** Appends one batch. */
    produce: (count: number, partition = 0, value = 'job') =>
      produceRecords(client, name, partition, Array(count).fill({ value })),
    async member(memberId: string, port = server.port): Promise<ShareSession> {
      const session = await ShareSession.connect(port, name, memberId)
      onTestFinished(() => session.client.close())
      return session
    },
  }
  await createTopics(client, [{ name: SHARE_STATE_TOPIC }]).catch(() => undefined)
  if (Object.keys(group).length > 0) await queue.configure(group)
  await queue.initialize(1, startOffset)
  return queue
}

async function configure(client: Client, resourceName: string, values: NodeSettings): Promise<void> {
  const configs = Object.entries(values).map(([name, value]) => ({ name, configOperation: 0, value: `${value}` }))
  const resources = [{ resourceType: RESOURCE_GROUP, resourceName, configs }]
  const { responses } = await client.request(incrementalAlterConfigs, { resources, validateOnly: false })
  throwIfError(responses[0]!.errorCode, responses[0]!.errorMessage)
}

/** Returns `0-4` for each acquired range, with `x2` for a second delivery. */
export function rangesOf({ partitions }: ShareResult<ShareFetched>): string[] {
  return partitions.flatMap(({ acquired }) =>
    acquired.map(
      ({ firstOffset, lastOffset, deliveryCount: n }) => `${firstOffset}-${lastOffset}${n > 1 ? `x${n}` : ''}`,
    ),
  )
}

export function errorsOf({ partitions }: ShareResult<{ errorCode: number }>): number[] {
  return partitions.map(({ errorCode }) => errorCode)
}
