// Has the active controller change who is in sync with the partitions that this broker leads.
//
// Owner: the control thread. One request is under way for the broker, with the changes of all its shards. A change is sent again until a
// controller has judged it, or until newer metadata comes: the shard learns the same from that.
import type { Clock } from '../../lib/env.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { ErrorCode, errorName } from '../../model/error-codes.ts'
import type { Log } from '../../observe/log.ts'
import { type IsrAnswer, type IsrChange, verdictOf } from '../../replication/isr-tracker.ts'
import { type AnsweredTopic, type AskedTopic, alterPartitionApi } from '../../wire/generated/56-alter-partition.ts'
import { type ControllerChannel, NoControllerError } from '../control/controller-channel.ts'

/** How long it waits before it sends a change again that was not judged, and after a request that was refused. */
const RETRY_MS = 50
const REFUSED_MS = 500
/** Many partitions change at once when a broker is slow. */
const CHANGES_A_REQUEST = 5000
/** Partitions that a log line names. */
const NAMED_MAX = 10

/** The shard that has asked. */
export interface IsrAsker {
  onIsrAltered(answers: readonly IsrAnswer[]): void
}

interface Asked {
  readonly change: IsrChange
  readonly asker: IsrAsker
}

export interface AlterPartitionManagerOptions {
  readonly clock: Clock
  readonly image: MetadataImage
  readonly channel: Pick<ControllerChannel, 'request'>
  readonly nodeId: number
  readonly brokerEpoch: () => number
  readonly log: Log
}

export class AlterPartitionManager {
  readonly #options: AlterPartitionManagerOptions
  /** The latest change of each partition that is not judged yet, by topic id and partition. */
  readonly #asked = new Map<string, Asked>()
  #isAsking = false
  #isClosed = false

  constructor(options: AlterPartitionManagerOptions) {
    this.#options = options
  }

  ask(changes: readonly IsrChange[], asker: IsrAsker): void {
    for (const change of changes) this.#asked.set(keyOf(change.topicId, change.partition), { change, asker })
    if (!this.#isAsking) this.#run()
  }

  close(): void {
    this.#isClosed = true
  }

  async #run(): Promise<void> {
    this.#isAsking = true
    for (let asked = this.#next(); asked.length > 0; asked = this.#next()) {
      const pauseMs = await this.#send(asked)
      if (pauseMs > 0) await this.#options.clock.sleep(pauseMs)
    }
    this.#isAsking = false
  }

  /** Forgets what newer metadata has decided. */
  #next(): readonly Asked[] {
    const { topics } = this.#options.image
    const next: Asked[] = []
    if (this.#isClosed) return next
    for (const [key, asked] of this.#asked) {
      const { topicId, partition, partitionEpoch } = asked.change
      const known = topics.byId(topicId)?.partitions[partition]
      if (known === undefined || known.partitionEpoch > partitionEpoch) this.#asked.delete(key)
      else if (next.push(asked) === CHANGES_A_REQUEST) break
    }
    return next
  }

  /** Resolves to how long to wait before the next request. */
  async #send(asked: readonly Asked[]): Promise<number> {
    const { channel, nodeId, brokerEpoch, log } = this.#options
    try {
      const request = { brokerId: nodeId, brokerEpoch: brokerEpoch(), topics: topicsOf(asked) }
      const { errorCode, topics } = await channel.request(alterPartitionApi, request)
      if (errorCode === ErrorCode.None) return this.#answer(asked, topics) ? 0 : RETRY_MS
      log.warn({ error: errorName(errorCode) }, 'the controller changes no replicas in sync: it is asked again')
    } catch (error) {
      if (!(error instanceof NoControllerError))
        log.warn({ err: error }, 'the controller could not be asked for replicas in sync')
    }
    return REFUSED_MS
  }

  /** False if some of it was not judged. */
  #answer(asked: readonly Asked[], topics: readonly AnsweredTopic[]): boolean {
    const answered = new Map(
      topics.flatMap(({ topicId, partitions }) =>
        partitions.map((partition) => [keyOf(topicId, partition.partitionIndex), partition]),
      ),
    )
    const answers = new Map<IsrAsker, IsrAnswer[]>()
    let areAllJudged = true
    for (const each of asked) {
      const { change, asker } = each
      const key = keyOf(change.topicId, change.partition)
      const answer = answered.get(key)
      if (answer === undefined || verdictOf(answer.errorCode) === 'unjudged') {
        areAllJudged = false
        continue
      }
      // The shard may have asked for something else meanwhile.
      if (this.#asked.get(key) === each) this.#asked.delete(key)
      const { errorCode: error, leaderEpoch, partitionEpoch, isr } = answer
      const ofShard = answers.get(asker) ?? []
      answers.set(asker, ofShard)
      ofShard.push({ change, error, leaderEpoch, partitionEpoch, isr })
    }
    for (const [asker, ofShard] of answers) asker.onIsrAltered(ofShard)
    this.#tell([...answers.values()].flat().filter(({ error }) => error === ErrorCode.None))
    return areAllJudged
  }

  #tell(altered: readonly IsrAnswer[]): void {
    if (altered.length === 0) return
    const { image, log } = this.#options
    const inSync = altered.slice(0, NAMED_MAX).map(({ change: { topicId, partition }, isr }) => {
      return `${image.topics.byId(topicId)?.name}-${partition}: ${isr.join(',')}`
    })
    log.info({ partitions: altered.length, inSync }, 'other replicas are in sync now')
  }
}

function keyOf(topicId: string, partition: number): string {
  return `${topicId}:${partition}`
}

function topicsOf(asked: readonly Asked[]): AskedTopic[] {
  const topics = new Map<string, AskedTopic>()
  for (const { change } of asked) {
    const { topicId, partition, leaderEpoch, partitionEpoch, members } = change
    const topic = topics.get(topicId) ?? { topicId, partitions: [] }
    topics.set(topicId, topic)
    topic.partitions.push({
      partitionIndex: partition,
      leaderEpoch,
      partitionEpoch,
      // Which of the two is sent depends on the version.
      newIsr: members.map(({ brokerId }) => brokerId),
      newIsrWithEpochs: [...members],
      // A leader serves at once, also after an unclean election.
      leaderRecoveryState: 0,
    })
  }
  return [...topics.values()]
}
