// Finds the share partitions whose unsettled records retention has deleted. Their leader notices that only while the
// group has a worker, so their coordinator looks as often as retention runs.
//
// Owner: the shard of the share coordinators.
import type { Settings } from '../../../base/config/settings.ts'
import { EARLIEST } from '../../../base/model/offset-marks.ts'
import type { StartedPartition } from '../../../groups/coordinator/share/contract.ts'
import type { ShareCoordinators } from '../coordinators/share-coordinators.ts'
import { LeaderOffsets, type LeaderOffsetsOptions } from '../inter-broker/leader-offsets.ts'
import type { Notices } from '../share/notices.ts'

const INTERVAL_MS_MIN = 1000

export interface OvertakenQueuesOptions extends LeaderOffsetsOptions {
  readonly settings: Settings
  readonly shareCoordinators: Pick<ShareCoordinators, 'startedPartitions' | 'isEmpty'>
  readonly notices: Notices
}

export class OvertakenQueues {
  readonly #options: OvertakenQueuesOptions
  readonly #intervalMs: number
  #dueMs = 0

  constructor(options: OvertakenQueuesOptions) {
    this.#options = options
    this.#intervalMs = Math.max(INTERVAL_MS_MIN, options.settings['log.retention.check.interval.ms'])
  }

  nextDeadlineMs(): number {
    return this.#options.shareCoordinators.isEmpty ? Number.POSITIVE_INFINITY : this.#dueMs
  }

  run(nowMs: number): void {
    if (nowMs < this.nextDeadlineMs()) return
    this.#dueMs = nowMs + this.#intervalMs
    const { image, shareCoordinators, notices } = this.#options
    const leaders = new LeaderOffsets(this.#options)
    const check = async ({ key, progress }: StartedPartition) => {
      const { groupId: group, topicId, partition } = key
      const topic = image.topics.byId(topicId)?.name
      if (topic === undefined) return
      const found = await leaders.lookUp(topic, partition, EARLIEST)
      const count = 'unknown' in found ? 0 : progress.openCountBefore(found.offset)
      const text = `${count} unsettled records have been deleted since the group's last fetch`
      if (count > 0) notices.raise({ group, topic, partition }, 'overtaken', text, 2 * this.#intervalMs)
    }
    for (const started of shareCoordinators.startedPartitions()) void check(started)
  }

  beginClose(): void {
    this.#dueMs = Number.POSITIVE_INFINITY
  }
}
