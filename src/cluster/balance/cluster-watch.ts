// Tells from each heartbeat whether the cluster has changed, and whether that may need a move at once. Pure.
// `BalanceDriver` passes the result to `RoundPace`.
//
// Nothing here looks at a partition, so it costs the same in a cluster of any number of them. What is urgent is summed
// up as a text for each broker's heartbeats and one for the metadata, and any change of a text is news.

import { NO_BROKER } from '../../base/model/ids.ts'
import type { LoadReport, PartitionTraffic } from '../../base/wire/generated/63-broker-heartbeat.ts'
import { avoidanceOf, type BalanceSettings } from '../metadata/balance-state.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { Heartbeat } from './broker-states.ts'

/** `news` may need a move at once. A `change` can wait for the next regular round. */
export type Finding = 'news' | 'change' | 'nothing'

export class ClusterWatch {
  readonly #image: MetadataImage
  #seenOffset = -1
  #metadataSummary = ''
  /** The key is the broker's id. */
  readonly #heartbeatSummaries = new Map<number, string>()

  constructor(image: MetadataImage) {
    this.#image = image
  }

  onHeartbeat(heartbeat: Heartbeat, settings: BalanceSettings): Finding {
    const findings = [this.#checkMetadata(settings), this.#checkHeartbeat(heartbeat, settings)]
    if (findings.includes('news')) return 'news'

    const namesSlowBroker = (heartbeat.slowBroker ?? NO_BROKER) !== NO_BROKER
    return namesSlowBroker || findings.includes('change') ? 'change' : 'nothing'
  }

  #checkMetadata(settings: BalanceSettings): Finding {
    const image = this.#image
    if (image.offset === this.#seenOffset) return 'nothing'
    this.#seenOffset = image.offset

    for (const id of this.#heartbeatSummaries.keys()) {
      if (image.brokers.get(id) === undefined) this.#heartbeatSummaries.delete(id)
    }

    const brokers = Array.from(image.brokers.all(), ({ id, epoch, fenced, inControlledShutdown, logDirs }) =>
      [id, epoch, fenced, inControlledShutdown, logDirs.length, avoidanceOf(image, id)].join(),
    )
    const summary = JSON.stringify([settings, brokers])
    if (summary === this.#metadataSummary) return 'change'
    this.#metadataSummary = summary
    return 'news'
  }

  #checkHeartbeat({ brokerId, loads, isLoadRepeated }: Heartbeat, { diskShare }: BalanceSettings): Finding {
    if (isLoadRepeated) return 'nothing'

    const report = loads?.[0]
    const summary = report === undefined ? '' : summaryOf(report, diskShare)
    if (summary !== this.#heartbeatSummaries.get(brokerId)) {
      this.#heartbeatSummaries.set(brokerId, summary)
      return 'news'
    }
    return report !== undefined && (hasTraffic(report) || report.partitions.some(hasTraffic)) ? 'change' : 'nothing'
  }
}

/** Above the limit each further percent of a disk is news, because its relief may have to go further. */
function summaryOf(report: LoadReport, diskShare: number): string {
  const { disks, reachedBrokers, unreachedBrokers, missingSources } = report
  const fullness = disks.map(({ usedBytes, totalBytes }) => {
    const usedShare = usedBytes / totalBytes
    return usedShare > diskShare ? Math.ceil(100 * usedShare) : 0
  })
  return JSON.stringify([fullness, reachedBrokers?.length, unreachedBrokers, missingSources])
}

function hasTraffic({ inRate, outRate }: Pick<PartitionTraffic, 'inRate' | 'outRate'>): boolean {
  return inRate + outRate > 0
}
