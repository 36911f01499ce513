// Has the leaders of a tiered topic upload its last records before it is deleted, so that a restore brings them back.
//
// Thread: control, on the broker that has got the request. It reaches the other leaders as this node.

import { isTrue } from '../../../base/config/config-value.ts'
import type { Clock } from '../../../base/lib/env.ts'
import { Operation } from '../../../base/model/acl.ts'
import type { BrokerCall } from '../../../base/model/private-calls.ts'
import { Cluster } from '../../../client/admin/cluster.ts'
import { callBroker } from '../../../client/admin/private-calls.ts'
import { NodeLink, type NodeRoute } from '../../../client/routing/node-link.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { TIERED } from '../config/topic-tiering.ts'
import type { FinalUpload } from '../shard/final-uploads.ts'

/** Kafka's clients wait 30 s for a response by default. */
export const DELETION_UPLOAD_MS_MAX = 20_000
/** The call to a leader may take this much longer than its uploads. */
const RESPONSE_MS = 3000
/** A leader that has yet to open its log is asked again after this time. */
const RETRY_MS = 100

export interface UploadRequest {
  readonly topics: readonly string[]
  readonly timeoutMs: number
}

/** The result has the partitions of those topics that the broker leads. */
export const UPLOAD_REST: BrokerCall<UploadRequest, readonly FinalUpload[]> = {
  to: 'broker',
  method: 'uploadRest',
  example: { topics: [''], timeoutMs: 0 },
  needs: Operation.ClusterAction,
}

export interface DeletionUploadsOptions {
  readonly clock: Clock
  readonly image: MetadataImage
  readonly nodeId: number
  readonly route: NodeRoute | null
  uploadHere(request: UploadRequest): Promise<readonly FinalUpload[]>
}

export function isUploading({ configs, topics }: MetadataImage, topic: string): boolean {
  const own = configs.ofTopic(topic)
  return topics.byName(topic) !== undefined && isTrue(own, TIERED) && !isTrue(own, 'remote.log.copy.disable')
}

/** Resolves to why the topics must not be deleted yet, with the step that gives the records up, or to null. */
export async function uploadBeforeDeletion(
  { topics, timeoutMs }: UploadRequest,
  options: DeletionUploadsOptions,
): Promise<string | null> {
  const { clock, image } = options
  const deadlineMs = clock.nowMs() + Math.min(timeoutMs, DELETION_UPLOAD_MS_MAX)
  const done = new Set<string>()

  while (true) {
    const pending = topics
      .flatMap(
        (topic) =>
          image.topics.byName(topic)?.partitions.map(({ leader }, partition) => ({ topic, partition, leader })) ?? [],
      )
      .filter(({ topic, partition }) => !done.has(`${topic}-${partition}`))
    if (pending.length === 0) return null
    const leftMs = Math.floor(deadlineMs - clock.nowMs())
    const offline = pending.find(({ leader }) => leader < 0 || leftMs <= 0)
    if (offline !== undefined) return refusalOf({ ...offline, lack: 'no leader has uploaded it' })

    const uploads = Array.from(
      Map.groupBy(pending, ({ leader }) => leader),
      async ([leader, partitions]) => {
        const request = { topics: [...new Set(partitions.map(({ topic }) => topic))], timeoutMs: leftMs }
        const all = (lack: string | null) => partitions.map((each) => ({ ...each, lack }))
        // A leader that does not know the call cannot upload early, and must not keep a topic from being deleted.
        return uploadAt(leader, request, options).then(
          (results) => results ?? all(null),
          ({ message }: Error) => all(`its leader ${leader} cannot be asked to upload it: ${message}`),
        )
      },
    )
    const results = (await Promise.all(uploads)).flat()
    const lacking = results.find(({ lack }) => lack !== null)
    if (lacking !== undefined) return refusalOf(lacking)
    for (const { topic, partition } of results) done.add(`${topic}-${partition}`)
    if (results.length < pending.length) await clock.sleep(RETRY_MS)
  }
}

async function uploadAt(leader: number, request: UploadRequest, { nodeId, route, uploadHere }: DeletionUploadsOptions) {
  if (leader === nodeId) return uploadHere(request)
  if (route === null) throw new Error('this broker has no login of its own')
  const link = new NodeLink(route, { clientId: 'millrace-tier' })
  try {
    const { cluster } = await Cluster.through(link, request.timeoutMs + RESPONSE_MS)
    return await cluster.call(leader, (broker) => callBroker(broker, UPLOAD_REST, request))
  } finally {
    link.close()
  }
}

function refusalOf({ topic, partition, lack }: FinalUpload): string {
  return (
    `Nothing is deleted, because the last records of ${topic}-${partition} are not uploaded: ${lack}. ` +
    `Try again, or give them up with \`millrace config set --topic ${topic} remote.log.copy.disable=true ` +
    'local.retention.ms=-2 local.retention.bytes=-2`.'
  )
}
