// Checks partitions for `millrace log check`, by the checkpoints and journals of one run. It opens each log by the same
// table as a start does (storage/shard-storage/recovery/decisions.ts), and then reads its segments in full.

import { topicSettings } from '../../../base/config/topic-configs.ts'
import type { DryRunDisk } from '../../../base/lib/dry-run-disk.ts'
import type { Arena } from '../../../base/memory/arena.ts'
import { PartitionMap } from '../../../base/model/partition-map.ts'
import { type Uuid, uuidToWords } from '../../../base/model/uuid.ts'
import type { Native } from '../../../base/native/contract.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import type { Checkpoint } from '../../../storage/journal/checkpoint.ts'
import type { LogIdentity } from '../../../storage/log/identity.ts'
import { PartitionLog } from '../../../storage/log/partition-log.ts'
import {
  type Evidence,
  isDrained,
  knownOf,
  type Surroundings,
} from '../../../storage/shard-storage/recovery/evidence.ts'
import { keepsOffline } from '../../../storage/shard-storage/recovery/log-opener.ts'
import { type OpenedLog, recoverLog } from '../../../storage/shard-storage/recovery/log-recovery.ts'
import type { Finding } from './finding.ts'
import { JournalCheck } from './journal-check.ts'
import { checkSegments, faultsOf } from './segment-check.ts'

export interface LogsCheckOptions {
  readonly disk: DryRunDisk
  readonly native: Native
  readonly arena: Arena
  readonly image: MetadataImage
  readonly surroundings: Surroundings
  /** The directory of the checkpoints and journals. */
  readonly directory: string
  readonly report: (finding: Finding) => void
  readonly onDamagedFile: (path: string) => void
  /** Gets the partitions that have records in the journals, and are not among the checked ones. */
  readonly onOther: (topicId: Uuid, partition: number) => void
}

export class LogsCheck {
  /** The logs that the checkpoint or the journal knows to have written to their directories. */
  readonly written = new Set<string>()
  readonly #options: LogsCheckOptions
  readonly #logs = new PartitionMap<PartitionLog>()
  /** After a crash, a log counts as whole only once the journal is replayed. Its finding waits here until then. */
  readonly #wholeSoFar = new Map<string, () => string>()

  constructor(options: LogsCheckOptions) {
    this.#options = options
  }

  /** `checkpoints` is null if a start would refuse them. The segments are then checked by themselves. */
  async run(checkpoints: readonly Checkpoint[] | null, identities: Iterable<LogIdentity>): Promise<void> {
    const { surroundings, onOther } = this.#options
    const report = (finding: Finding) => this.#report(finding)
    const journalOf = (read: readonly Checkpoint[]) =>
      new JournalCheck({ ...this.#options, report, logs: this.#logs }, read)
    const journal = journalOf(checkpoints ?? [])
    const opened = await journal.open(surroundings).catch((error) => this.#onError('journal', error))
    const isRefused = checkpoints === null || opened === undefined
    const evidence = opened ?? (await journalOf([]).open(surroundings))

    for (const identity of identities) {
      const name = `${identity.topic}-${identity.partition}`
      await this.#check(name, identity, evidence, isRefused).catch((error) => this.#onError(name, error))
    }
    const ofJournal = isRefused
      ? null
      : await journal.run(evidence, onOther).catch((error) => this.#onError('journal', error))
    for (const [log, detail] of this.#wholeSoFar) this.#options.report({ log, verdict: 'whole', detail: detail() })
    if (ofJournal) this.#options.report({ log: 'journal', verdict: 'whole', detail: ofJournal })
  }

  #report(finding: Finding): void {
    this.#wholeSoFar.delete(finding.log)
    this.#options.report(finding)
  }

  #onError(log: string, { message }: Error): undefined {
    this.#report({ log, verdict: 'damaged', detail: message })
  }

  async #check(name: string, identity: LogIdentity, evidence: Evidence, isRefused: boolean): Promise<void> {
    const { disk, native, image, onDamagedFile } = this.#options
    const { topic, topicId, partition } = identity
    const { leaderEpoch, replicas } = image.topics.byId(topicId)!.partitions[partition]!
    const config = topicSettings(image.configs.ofTopic(topic), () => undefined)
    const known = knownOf(identity, config, evidence)
    if ((known.checkpointRow?.drainedOffset ?? 0) > 0 || (known.syncedOffset > 0 && !known.isForeign))
      this.written.add(name)

    const discarded: string[] = []
    const onDiscarded = async (path: string, position: number, bytes: number) => {
      const file = path.slice(identity.directory.length + 1)
      discarded.push(`${file}: the next start truncates ${bytes} bytes from byte ${position} on`)
    }
    disk.reset()
    const { evictFile, crc32c } = native
    const replication = { leaderEpoch, leaderEpochMax: leaderEpoch, isReplicated: replicas.length > 1 }
    let opened: OpenedLog
    try {
      opened = await recoverLog({
        ...known,
        ...replication,
        disk,
        onDiscarded,
        onDamagedFile,
        evictFile,
        crc32c,
        nowMs: 0,
      })
    } catch (error) {
      if (!keepsOffline(error)) throw error
      throw new Error(`${error.message}: the next start leaves it offline, and changes none of its files`)
    }

    const log = new PartitionLog(identity, uuidToWords(topicId), config, opened, { wallMs: 0, chance: () => 0 })
    log.markClean(evidence.cleanOffsets.get(`${topic} ${partition}`) ?? 0)
    const hasGaps = log.hasGaps || (log.damage?.holes.length ?? 0) > 0
    const faults = await checkSegments({ disk, native, hasGaps, leaderEpochMax: leaderEpoch }, opened)
    this.#logs.set(topicId, partition, log)
    if (log.damage !== null) faults.push(...faultsOf(log.damage))
    if (faults.length > 0) throw new Error(faults.join('; '))

    if (discarded.length > 0 && !isRefused) this.#report({ log: name, verdict: 'torn', detail: discarded.join('; ') })
    else if (isDrained(evidence) && evidence.lostWrites === null)
      this.#report({ log: name, verdict: 'whole', detail: detailOf(log) })
    else
      this.#wholeSoFar.set(name, () => (log.endOffset === 0 ? detailOf(log) : `${detailOf(log)}; ${opened.found.says}`))
  }
}

function detailOf({ segments, localStartOffset, endOffset }: PartitionLog): string {
  const bytes = segments.reduce((sum, { appendedBytes }) => sum + appendedBytes, 0)
  return `offsets ${localStartOffset} to ${endOffset}, ${bytes} bytes in ${segments.length} ${segments.length === 1 ? 'segment' : 'segments'}`
}
