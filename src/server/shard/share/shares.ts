// Assembles a shard's parts for ShareFetch and ShareAcknowledge, and is the context of those calls.
//
// Owner: the shard.

import { Pieces } from '../../../base/memory/pieces.ts'
import { releaseSlices } from '../../../base/memory/slices.ts'
import { LimitedLog } from '../../../base/observe/limited-log.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import type { Routes } from '../../../storage/shard-storage/routes.ts'
import type { AcquiredPart, ShareShard } from '../../api/share/contract.ts'
import { ShareSessions } from '../../api/share/sessions.ts'
import type { ShareContext } from '../../api/share/share-call.ts'
import { shareSettingsOf } from '../coordinators/group-settings.ts'
import { ShardCalls, type ShardCallsOptions } from '../cross-shard/shard-calls.ts'
import type { ShardCore } from '../shard-core.ts'
import { Acquirer, type AcquirerOptions } from './acquire.ts'
import { Failures } from './failures.ts'
import { FileRuns, type FileRunsOptions } from './file-runs.ts'
import { Notices } from './notices.ts'
import { SharePartitions, type SharePartitionsOptions } from './share-partitions.ts'

type PartsOptions = SharePartitionsOptions & AcquirerOptions & FileRunsOptions & ShardCallsOptions

export interface SharesOptions
  extends Pick<ShardCore, 'nodeId' | 'image' | 'shardsMax' | 'settings' | 'log' | 'totals'>,
    Omit<
      PartsOptions,
      | 'pieces'
      | 'failures'
      | 'runs'
      | 'acquirer'
      | 'settingsOf'
      | 'limitedLog'
      | 'notices'
      | 'openRecordsMax'
      | 'visitOn'
    > {}

export class Shares implements ShareContext {
  readonly nodeId: number
  readonly image: ImageView
  readonly routes: Routes
  readonly fetchBytesMax: number
  readonly sessions: ShareSessions
  readonly shards: ShardCalls<ShareShard>
  readonly notices: Notices
  readonly partitions: SharePartitions
  readonly #options: SharesOptions
  readonly #settingsOf: SharePartitionsOptions['settingsOf']
  #waitCount = 0

  constructor(options: SharesOptions) {
    const { settings, image, arena } = options
    this.#options = options
    this.nodeId = options.nodeId
    this.image = image
    this.routes = options.routes
    this.fetchBytesMax = settings['fetch.max.bytes']
    this.#settingsOf = shareSettingsOf(settings, image)
    const limitedLog = new LimitedLog(options.log, settings['millrace.log.client.lines.max'], () => this.nowMs())
    this.notices = new Notices(options.clock, limitedLog)
    const partitions = new SharePartitions({
      ...options,
      settingsOf: this.#settingsOf,
      visitOn: (shard, visit) => this.shards.call(shard, 'visit', visit),
      limitedLog,
      notices: this.notices,
      openRecordsMax: 2 * settings['millrace.share.partition.open.records.max'],
      failures: new Failures(),
      runs: new FileRuns(options),
      acquirer: new Acquirer({ ...options, pieces: new Pieces(arena) }),
    })
    const served: ShareShard = {
      visit: (visit) => partitions.visit(visit),
      endWait: (id) => partitions.endWait(id),
      release: (member) => partitions.release(member),
      counts: (request) => partitions.counts(request),
      list: (order) => partitions.list(order),
      stepSession: (step) => this.sessions.stepHere(step),
      dropSession: (member) => this.sessions.drop(member),
    }
    this.partitions = partitions
    this.shards = new ShardCalls(served, { ...options, pieces: new Pieces(arena) })
    const sessionsMax = settings['group.share.max.share.sessions']
    this.sessions = new ShareSessions({ ...options, shards: this.shards, sessionsMax })
  }

  nowMs(): number {
    return this.#options.clock.nowMs()
  }

  lockMsOf(groupId: string): number {
    return this.#settingsOf(groupId).lockMs
  }

  nextWaitId(): number {
    return ++this.#waitCount * this.#options.shardsMax + this.#options.shardIndex
  }

  release({ tableArena, tableOffset, rows }: AcquiredPart): void {
    if (rows > 0) releaseSlices(this.#options.arenas, this.#options.holds, tableArena, tableOffset, rows)
  }
}
