// Reads a source cluster's topics and offsets through the routing client, in versions that Apache Kafka has since 0.11.
// Nothing is retried.

import type { MirrorSource } from '../../base/config/mirror-sources.ts'
import type { Settings } from '../../base/config/settings.ts'
import { groupBy } from '../../base/lib/group-by.ts'
import { linearPattern } from '../../base/lib/linear-pattern.ts'
import { realClock } from '../../base/lib/real-env.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { SurveyedTopic } from '../../base/model/mirror.ts'
import { EARLIEST, LATEST } from '../../base/model/offset-marks.ts'
import { READ_COMMITTED } from '../../base/model/protocol-values.ts'
import type { MetadataResponse, MetadataResponseTopic } from '../../base/wire/generated/03-metadata.ts'
import { describeConfigs } from '../../client/apis.ts'
import { type Client, RefusedError, throwIfError } from '../../client/client.ts'
import { offsetsAt } from '../../client/offset-requests.ts'
import { nameOf, type TopicPartition } from '../../client/partitions.ts'
import { fetchRequest } from '../../client/record-requests.ts'
import { connectTo } from '../../client/routing/connect.ts'
import type { Dial } from '../../client/routing/connections.ts'
import { metadataOf } from '../../client/routing/metadata.ts'
import { isTransient, retrying } from '../../client/routing/retries.ts'
import { Router } from '../../client/routing/router.ts'
import { type ClientSecurity, clientSecurityOf } from '../../client/security.ts'
import { fetchWithinQuota } from '../../client/within-quota.ts'

/** All brokers know a new leader by then, and the command that waits has not timed out. */
const ELECTION_MS = 5000
/** New connections read the stores again after this time, so renewed certificates need no restart. */
const STORES_AGE_MS_MAX = 60_000

export interface SourceMetadata {
  readonly clusterId: string
  readonly brokerIds: readonly number[]
  readonly topics: ReadonlyMap<string, MetadataResponseTopic>
}

export class Source {
  readonly router: Router
  #turn = 0

  constructor({ name, bootstrap, security }: MirrorSource) {
    let loaded: { readonly security: ClientSecurity; readonly untilMs: number } | null = null
    const dial: Dial = async (address, options) => {
      if (loaded === null || loaded.untilMs < realClock.nowMs())
        loaded = { security: clientSecurityOf(security), untilMs: realClock.nowMs() + STORES_AGE_MS_MAX }
      const client = await connectTo(address, { ...options, security: loaded.security })
      if (client.serves(describeConfigs)) return client
      client.close()
      throw new RefusedError(ErrorCode.UnsupportedVersion, 'the source is older than Apache Kafka 0.11')
    }
    const options = {
      clientId: `millrace-mirror-${name}`,
      closedMessage: 'the mirror has ended',
      dial,
      isService: true,
    }
    this.router = new Router(bootstrap, { ...options, notify: () => undefined })
  }

  /** Null asks for all topics. Rejects if the cluster does not have `clusterId`, unless that is null. */
  metadata(names: Iterable<string> | null, clusterId: string | null): Promise<SourceMetadata> {
    return this.router.atAny(this.#turn++, async (broker, address) => {
      const response = await metadataOf(broker, names)
      if (clusterId !== null) requireCluster(response, clusterId)
      this.router.learn(response, address)
      for (const { partitions } of response.topics) partitions.sort((a, b) => a.partitionIndex - b.partitionIndex)
      return {
        clusterId: response.clusterId ?? '',
        brokerIds: response.brokers.map(({ nodeId }) => nodeId),
        topics: new Map(response.topics.map((topic) => [topic.name ?? '', topic])),
      }
    })
  }

  atAny<Response>(send: (broker: Client) => Promise<Response>): Promise<Response> {
    return this.router.atAny(this.#turn, send)
  }

  async at<Response>(nodeId: number, send: (broker: Client) => Promise<Response>): Promise<Response> {
    const address = this.router.addressOf(nodeId)
    if (address === undefined)
      throw new RefusedError(ErrorCode.LeaderNotAvailable, 'a partition has no leader in the source')
    return this.router.use(`${nodeId}`, address, send)
  }

  /** Rejects unless every leader responds. */
  async survey(topics: readonly MetadataResponseTopic[]): Promise<SurveyedTopic[]> {
    const starts = await this.#offsets(topics, EARLIEST)
    const stables = await this.#offsets(topics, LATEST, READ_COMMITTED)
    const ends = await this.#offsets(topics, LATEST)
    return topics.map(({ name, topicId }, i) => {
      return {
        name: name!,
        topicId,
        starts: starts[i]!,
        ends: ends[i]!,
        hasOpenTransaction: `${stables[i]}` !== `${ends[i]}`,
      }
    })
  }

  /** Like `survey`, but a leader that has just changed is looked up again, because a command would fail for it. */
  surveyChosen(choose: (metadata: SourceMetadata) => readonly MetadataResponseTopic[]) {
    const mayRetry = (error: unknown) => error instanceof RefusedError && isTransient(error)
    return retrying({ timeoutMs: ELECTION_MS, mayRetry }, async () => {
      const metadata = await this.metadata(null, null)
      return { metadata, topics: await this.survey([...new Set(choose(metadata))]) }
    })
  }

  /** Fetches beyond the topic's end, because a source checks the right before the offset. */
  async mayRead({ name, partitions }: MetadataResponseTopic): Promise<boolean> {
    const request = fetchRequest(name!, [[0, Number.MAX_SAFE_INTEGER]], { maxWaitMs: 0 })
    const { data } = await this.at(partitions[0]!.leaderId, (leader) => fetchWithinQuota(leader, request))
    return data.errorCode !== ErrorCode.TopicAuthorizationFailed
  }

  async #offsets(topics: readonly MetadataResponseTopic[], timestamp: number, isolationLevel = 0): Promise<number[][]> {
    const wanted = topics.map(({ name, partitions }) =>
      partitions.map(({ leaderId }, partition) => ({ topic: name!, partition, leaderId })),
    )
    const calls = Array.from(
      groupBy(wanted.flat(), ({ leaderId }) => leaderId),
      ([leaderId, led]) => this.at(leaderId, (leader) => offsetsAt(leader, led, timestamp, { isolationLevel })),
    )
    const found = new Map((await Promise.all(calls)).flat().map((each) => [nameOf(each), each]))
    const offsetOf = (each: TopicPartition) => {
      const { errorCode = ErrorCode.UnknownServerError, offset = -1 } = found.get(nameOf(each)) ?? {}
      throwIfError(errorCode, `the source has no offsets for ${nameOf(each)}`)
      return offset
    }
    return wanted.map((partitions) => partitions.map(offsetOf))
  }
}

export function sourceNamed(settings: Pick<Settings, 'mirrorSources' | 'node.id'>, name: string): Source {
  const source = settings.mirrorSources.find((each) => each.name === name)
  if (source === undefined)
    throw new Error(`node ${settings['node.id']} has no millrace.mirror.source.${name}.bootstrap.servers`)
  return new Source(source)
}

export function requireCluster({ clusterId }: MetadataResponse, expected: string): void {
  if ((clusterId ?? '') !== expected)
    throw new RefusedError(
      ErrorCode.InconsistentClusterId,
      `the source's address leads to the cluster ${clusterId}, and not to ${expected}`,
    )
}

/** Returns a test for whole names. */
export function matcherOf(pattern: string): (name: string) => boolean {
  const compiled = linearPattern(pattern, 4000)
  if (compiled === null) throw new Error(`'${pattern}' is not a valid regular expression, or is too long`)
  return compiled.matches
}

/** The topics of coordinators, and the other ones that begin with two underscores, belong to their cluster. */
export function matchingTopics({ topics }: SourceMetadata, pattern: string): MetadataResponseTopic[] {
  const matches = matcherOf(pattern)
  return [...topics.values()].filter(
    ({ name, partitions }) => partitions.length > 0 && !name!.startsWith('__') && matches(name!),
  )
}

/** An error of several brokers has a line for each. */
export function firstLineOf(error: unknown): string {
  return `${(error as Error).message}`.split('\n')[0]!.slice(0, 1000)
}
