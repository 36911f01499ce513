// A thread of Kafka Streams, as the simulation plays it. Each topic has a stateful subtopology, whose id is the topic's
// id.
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { Response } from '../../groups/coordinator/harness.ts'
import { internal, joining, STREAMS_UNCHANGED, subtopology } from '../../kit/streams-requests.ts'
import { Client, RETRY_MS, type Request } from './clients.ts'

export class StreamsClient extends Client {
  readonly processId = this.world.random.oneOf(['one', 'two', 'three'])
  standby = new Set<string>()
  #epoch = 0
  /** The tasks that it has been sent and has not yet applied. */
  #pending: Response | null = null
  #mustReport = true

  request(): Request {
    if (this.isLeaving) this.abandon()
    else if (this.#pending !== null && (this.#mustReport || this.world.random.chance(2))) {
      this.owned = tasksOf(this.#pending.activeTasks)
      this.standby = tasksOf(this.#pending.standbyTasks)
      this.#pending = null
      this.#mustReport = true
    }
    const subtopologies = this.topics.map((topic) =>
      subtopology(this.world.topicIds.get(topic)!, {
        sourceTopics: [topic],
        stateChangelogTopics: [internal(`${topic}-log`)],
      }),
    )
    const body = {
      ...STREAMS_UNCHANGED,
      groupId: 'g',
      memberId: this.name,
      memberEpoch: this.isLeaving ? -1 : this.#epoch,
      ...(this.#mustReport && { activeTasks: listOf(this.owned), standbyTasks: listOf(this.standby), warmupTasks: [] }),
      ...(this.#epoch === 0 && !this.isLeaving && joining({ epoch: 0, subtopologies }, this.processId)),
    }
    this.hasLeft = this.isLeaving
    return { apiKey: 88, version: 0, body }
  }

  onResponse(response: Response | null): number {
    const errorCode = response?.errorCode ?? ErrorCode.CoordinatorNotAvailable
    this.#mustReport = errorCode !== 0
    if (errorCode === 0) {
      this.#epoch = response.memberEpoch
      if (response.activeTasks !== null) this.#pending = response
      return this.#pending === null ? response.heartbeatIntervalMs : this.world.random.below(RETRY_MS)
    }
    if (errorCode !== ErrorCode.CoordinatorNotAvailable && errorCode !== ErrorCode.NotCoordinator) this.abandon()
    return RETRY_MS
  }

  abandon(): void {
    this.owned.clear()
    this.standby.clear()
    this.#pending = null
    this.#epoch = 0
  }
}

function tasksOf(list: readonly Response[]): Set<string> {
  return new Set(
    list.flatMap(({ subtopologyId, partitions }) => partitions.map((each: number) => `${subtopologyId} ${each}`)),
  )
}

function listOf(tasks: ReadonlySet<string>) {
  return [...tasks]
    .map((task) => task.split(' '))
    .map(([subtopologyId, each]) => ({ subtopologyId, partitions: [Number(each)] }))
}
