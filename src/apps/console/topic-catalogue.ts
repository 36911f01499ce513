// Caches the metadata of all topics that one identity may describe, for a few seconds. Several views need it, and a
// search needs it at every keystroke.

import { Operation, ResourceType } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { MetadataResponseTopic } from '../../base/wire/generated/03-metadata.ts'
import { listConfigResourcesApi } from '../../base/wire/generated/74-list-config-resources.ts'
import { lackingOnCluster } from '../../client/admin/health/rights.ts'
import { deniedAmong } from '../../client/admin/own-rights.ts'
import { topicsOf } from '../../client/admin/topics.ts'
import { type Client, throwIfError } from '../../client/client.ts'
import { RESOURCE_TOPIC } from '../../cluster/metadata/configs.ts'

const KEPT_MS = 4000
/** The number of topics in one Metadata request. A shard does nothing else while it builds the response. */
const TOPICS_MAX = 250

export class TopicCatalogue {
  #topics: Promise<readonly MetadataResponseTopic[]> | null = null
  #readAtMs = 0

  read(client: Client, ageMsMax = KEPT_MS): Promise<readonly MetadataResponseTopic[]> {
    if (this.#topics !== null && performance.now() - this.#readAtMs < ageMsMax) return this.#topics
    const topics = readAll(client)
    this.#topics = topics
    this.#readAtMs = performance.now()
    topics.catch(() => {
      if (this.#topics === topics) this.#topics = null
    })
    return topics
  }

  /** Invalidates the cache after a change. */
  forget(): void {
    this.#topics = null
  }
}

async function readAll(client: Client): Promise<MetadataResponseTopic[]> {
  // A user who may not list all names still gets the topics that the user may describe.
  if ((await lackingOnCluster(client, [Operation.DescribeConfigs])).length > 0) return topicsOf(client, null)
  const { errorCode, configResources } = await client.request(listConfigResourcesApi, {
    resourceTypes: [RESOURCE_TOPIC],
  })
  throwIfError(errorCode)
  const listed = configResources.map(({ resourceName }) => resourceName)
  const hidden = await deniedAmong(client, Operation.Describe, ResourceType.Topic, listed)
  const names = listed.filter((name) => !hidden.has(name))
  const all: MetadataResponseTopic[] = []
  for (let at = 0; at < names.length; at += TOPICS_MAX) {
    all.push(...(await topicsOf(client, names.slice(at, at + TOPICS_MAX))))
  }
  // Some may have been deleted meanwhile, or be hidden from the user.
  return all.filter(({ errorCode }) => errorCode === ErrorCode.None)
}
