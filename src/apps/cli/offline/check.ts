// `millrace log check`: checks an unused log directory for corruption, and reports what the next start would do with
// it.
//
// It runs the real recovery on a disk that discards writes (base/lib/dry-run-disk.ts), so the report is exactly what a
// start would do. It also reads in full the fsynced segments, which recovery trusts.

import { LIMITS } from '../../../base/config/limits.ts'
import { bootId } from '../../../base/lib/boot-id.ts'
import { DryRunDisk } from '../../../base/lib/dry-run-disk.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { isPresent } from '../../../base/lib/files.ts'
import { pageCacheId } from '../../../base/lib/page-cache-id.ts'
import { ifUnreadable } from '../../../base/lib/unreadable.ts'
import { Arena, createArenaMemory } from '../../../base/memory/arena.ts'
import { METADATA_TOPIC } from '../../../base/model/ids.ts'
import { PartitionMap } from '../../../base/model/partition-map.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { Native } from '../../../base/native/contract.ts'
import { MetadataImage } from '../../../cluster/metadata/image.ts'
import { mendIdentities } from '../../../cluster/raft/store/copies/identity-copy.ts'
import { mendFromCopies } from '../../../cluster/raft/store/copies/mending.ts'
import { readLogDirectory } from '../../../cluster/raft/store/log-directory.ts'
import { hasLostLog } from '../../../cluster/raft/store/lost-log.ts'
import { metadataDirectory } from '../../../cluster/raft/store/metadata-log.ts'
import { recoverMetadata } from '../../../cluster/raft/store/recovery.ts'
import { hasRunIn } from '../../../server/broker/directories/earlier-runs.ts'
import { type Checkpoint, SHARD_FILE } from '../../../storage/journal/checkpoint.ts'
import type { PartitionKey } from '../../../storage/journal/checkpoint-part.ts'
import { settleLastRun } from '../../../storage/journal/files.ts'
import { Incarnations, incarnationFilesIn } from '../../../storage/journal/incarnations.ts'
import type { LogIdentity } from '../../../storage/log/identity.ts'
import { readRecoveryPoints } from '../../../storage/shard-storage/checkpoint/clean-shutdown.ts'
import { requireKnownFormat } from '../../../storage/shard-storage/disk/format-version.ts'
import { LogStartCheckpoint } from '../../../storage/shard-storage/disk/log-start-checkpoint.ts'
import { CLEAN_OFFSETS_FILE, OffsetCheckpoint } from '../../../storage/shard-storage/disk/offset-checkpoint.ts'
import { isOtherTopicId, METADATA_FILE, readTopicId } from '../../../storage/shard-storage/disk/renamed-directories.ts'
import { listStrays, NEVER_MS, STRAYS_KEPT_MS } from '../../../storage/shard-storage/disk/stray-directories.ts'
import {
  byPartition,
  NO_SURROUNDINGS,
  rowsOf,
  type Surroundings,
} from '../../../storage/shard-storage/recovery/evidence.ts'
import { neededEvidence } from '../../../storage/shard-storage/recovery/held-evidence.ts'
import { readLastRun, untornTopicsOf } from '../../../storage/shard-storage/recovery/last-run.ts'
import { trustedCheckpoints } from '../../../storage/shard-storage/recovery/trusted-checkpoints.ts'
import type { Finding } from './finding.ts'
import { LogsCheck } from './logs-check.ts'
import { Placement } from './placement.ts'

/** A longer file cannot be a journal, so no memory is allocated for it. */
const JOURNAL_FILE_BYTES_MAX = 1 << 30

export interface CheckOptions {
  readonly disk: Disk
  readonly directory: string
  /** The node's first log directory, and the directory of its metadata log. Both may be the same as `directory`. */
  readonly firstDirectory: string
  readonly metadataLogDir: string
  /** Further log directories of the node, to which a partition may have been moved. */
  readonly otherDirectories: readonly string[]
  readonly native: Native
  readonly report: (finding: Finding) => void
}

export async function checkDirectory(options: CheckOptions): Promise<void> {
  const { disk, metadataLogDir } = options
  if (!(await disk.exists(metadataDirectory(metadataLogDir)))) {
    throw new Error(
      `${metadataLogDir} has no metadata log: name the first of log.dirs with --first, and metadata.log.dir with --metadata`,
    )
  }
  await requireKnownFormat(disk, options.directory)
  await new DirectoryCheck(options).run()
}

class DirectoryCheck {
  readonly #realDisk: Disk
  readonly #disk: DryRunDisk
  readonly #directory: string
  readonly #firstDirectory: string
  readonly #metadataLogDir: string
  readonly #otherDirectories: readonly string[]
  readonly #deletedTopics = new Set<Uuid>()
  /** The partitions that have records in the journal but are not in the metadata. */
  readonly #unknown = new Set<string>()
  /** The partition directories that the checkpoint or the journal knows to have their topic's records. */
  readonly #written = new Set<string>()
  #nodeId = -1
  #surroundings = NO_SURROUNDINGS
  readonly #native: Native
  readonly #report: (finding: Finding) => void
  readonly #image = new MetadataImage()

  constructor({ disk, directory, firstDirectory, metadataLogDir, otherDirectories, native, report }: CheckOptions) {
    this.#realDisk = disk
    this.#disk = new DryRunDisk(disk)
    this.#directory = directory
    this.#firstDirectory = firstDirectory
    this.#metadataLogDir = metadataLogDir
    this.#otherDirectories = otherDirectories
    this.#native = native
    this.#report = report
  }

  async run(): Promise<void> {
    const [identity] = await mendIdentities(this.#disk, [this.#directory], null)
    if (identity !== undefined) return this.#onDamagedFile(identity)
    // Without the metadata it is unknown which logs should exist.
    if (!(await this.#attempt(METADATA_TOPIC, () => this.#readMetadata()))) return
    this.#disk.checksRights = await this.#realDisk.requireWritable(this.#directory).then(
      () => true,
      () => false,
    )
    const checkpoints = await this.#readOrReport(() => this.#readCheckpoints())
    const isHeld = new PartitionMap<true>()
    const held = await neededEvidence(this.#disk, this.#directory, rowsOf(checkpoints ?? []))
    for (const { partitions } of held)
      for (const { topicId, partition } of partitions) isHeld.set(topicId, partition, true)
    const placement = await Placement.find({
      disk: this.#realDisk,
      native: this.#native,
      image: this.#image,
      nodeId: this.#nodeId,
      paths: [...new Set([this.#firstDirectory, this.#directory, ...this.#otherDirectories])],
    })
    const identities = [...this.#identities(placement)]
    const others = identities.filter(({ topicId, partition }) => !isHeld.get(topicId, partition))
    await this.#checkLogs(this.#directory, checkpoints, others, this.#surroundings)

    for (const { path, partitions } of held) {
      const isIn = (one: PartitionKey) =>
        partitions.some((each) => each.topicId === one.topicId && each.partition === one.partition)
      const { starts, cleanOffsets } = this.#surroundings
      const heldCheckpoints = await this.#readOrReport(() => trustedCheckpoints(this.#disk, path, this.#native))
      await this.#checkLogs(path, heldCheckpoints, identities.filter(isIn), {
        ...NO_SURROUNDINGS,
        starts,
        cleanOffsets,
      })
    }
    await this.#reportStrays(placement)
    if (placement.isPartial) await this.#reportAbsent(identities)
  }

  *#identities(placement: Placement): Generator<LogIdentity> {
    for (const { name: topic, topicId, partitions } of this.#image.topics.all()) {
      for (const partition of partitions.keys()) {
        const directory = placement.directoryOf({ topic, topicId, partition }, this.#directory)
        if (directory !== null) yield { topic, topicId, partition, directory }
      }
    }
  }

  /** `directory` has the checkpoints and journals. Held ones are reported only if they are damaged. */
  async #checkLogs(
    directory: string,
    checkpoints: readonly Checkpoint[] | null,
    identities: readonly LogIdentity[],
    surroundings: Surroundings,
  ): Promise<void> {
    const isLast = directory === this.#directory
    const check = new LogsCheck({
      disk: this.#disk,
      native: this.#native,
      arena: await this.#arena(directory),
      image: this.#image,
      surroundings,
      directory,
      report: (finding) => {
        if (isLast || finding.log !== 'journal' || finding.verdict === 'damaged') this.#report(finding)
      },
      onDamagedFile: (path) => this.#onDamagedFile(path),
      onOther: (topicId, partition) => isLast && this.#noteUnknown(topicId, partition),
    })
    await check.run(checkpoints, identities)
    for (const name of check.written) this.#written.add(name)
  }

  #readOrReport(read: () => Promise<Checkpoint[]>): Promise<Checkpoint[] | null> {
    return read().catch(({ message }: Error) => {
      this.#report({ log: 'journal', verdict: 'damaged', detail: message })
      return null
    })
  }

  /** After another broker implementation, a start ignores the journals and checkpoints, and uses only the segments. */
  async #readCheckpoints(): Promise<Checkpoint[]> {
    const broker = this.#image.brokers.get(this.#nodeId)
    const files = incarnationFilesIn(this.#disk, [this.#firstDirectory, this.#directory])
    const { isForeign } = await Incarnations.open(files, broker?.incarnationId ?? null)
    if (isForeign) {
      const recoveryPoints = await readRecoveryPoints(this.#disk, this.#directory)
      this.#surroundings = { ...this.#surroundings, recoveryPoints }
      return []
    }
    await this.#requireJournals()
    const checkpoints = await trustedCheckpoints(this.#disk, this.#directory, this.#native)
    for (const { corruptPath, generation } of checkpoints) {
      if (corruptPath === null) continue
      const detail = `its copy is intact, and the next start uses that: generation ${generation}`
      this.#report({ log: corruptPath.slice(this.#directory.length + 1), verdict: 'damaged', detail })
    }
    return checkpoints
  }

  async #requireJournals(): Promise<void> {
    const names = await this.#disk.list(this.#directory)
    try {
      await settleLastRun(this.#disk, this.#directory, () => undefined)
      for (const name of names.filter((each) => SHARD_FILE.test(each) && each.includes('.journal-')))
        await this.#disk.requireWritable(`${this.#directory}/${name}`)
    } catch (error) {
      throw new Error(`${(error as Error).message}: the node cannot use this log directory until that is mended`)
    }
  }

  /**
   * An exception counts as corruption. `action` resolves to the detail of an intact log, or to null if it has reported
   * by itself.
   */
  async #attempt(log: string, action: () => Promise<string | null>): Promise<boolean> {
    try {
      const detail = await action()
      if (detail !== null) this.#report({ log, verdict: 'whole', detail })
      return true
    } catch (error) {
      this.#report({ log, verdict: 'damaged', detail: (error as Error).message })
      return false
    }
  }

  async #readMetadata(): Promise<string | null> {
    const { crc32c } = this.#native
    const mended = await mendFromCopies(this.#disk, metadataDirectory(this.#metadataLogDir), crc32c)
    if (mended.length > 0) {
      throw new Error(
        `${mended.join(', ')}: missing or damaged. The next start mends that from its copy. Check the rest afterwards`,
      )
    }
    const hasRunBefore = await hasRunIn(this.#disk, [this.#metadataLogDir, this.#firstDirectory, this.#directory])
    if (await hasLostLog(this.#disk, metadataDirectory(this.#metadataLogDir), hasRunBefore)) {
      throw new Error(
        'its files are missing. A node of a cluster fetches them at its next start, and a single node refuses to start. Check the rest afterwards',
      )
    }
    const metadata = await recoverMetadata({ disk: this.#disk, logDirectory: this.#metadataLogDir, crc32c })
    await metadata.log.close()
    const { snapshot, batches } = metadata
    if (snapshot !== null) this.#image.apply({ ...snapshot, records: [...snapshot.records] })
    for (const { batch } of batches) {
      this.#image.apply(batch)
      for (const record of batch.records) {
        if (record.type === 'RemoveTopicRecord') this.#deletedTopics.add(record.topicId)
      }
    }
    const { nodeId } = (await readLogDirectory(this.#disk, this.#directory))!
    this.#nodeId = nodeId
    const cacheId = pageCacheId(bootId(), this.#directory)
    const untornTopics = untornTopicsOf(await readLastRun(this.#disk, this.#directory, cacheId, 0))
    const onMalformed = (path: string) => this.#onDamagedFile(path)
    const topicIdOf = (topic: string) => this.#image.topics.byName(topic)?.topicId
    const starts = await LogStartCheckpoint.open(this.#disk, this.#directory, topicIdOf, onMalformed)
    const cleaned = await OffsetCheckpoint.open(
      this.#disk,
      `${this.#directory}/${CLEAN_OFFSETS_FILE}`,
      topicIdOf,
      onMalformed,
    )
    this.#surroundings = {
      ...NO_SURROUNDINGS,
      starts: byPartition(starts.starts),
      cleanOffsets: byPartition(cleaned.offsets),
      untornTopics: new Set(untornTopics),
    }
    this.#disk.reset()
    const { discarded } = metadata.log
    if (discarded !== null) {
      const detail = `the next start truncates ${discarded.bytes} bytes from byte ${discarded.position} on`
      this.#report({ log: METADATA_TOPIC, verdict: 'torn', detail })
      return null
    }
    const { count, partitionCount } = this.#image.topics
    return `${count} topics with ${partitionCount} partitions, up to offset ${this.#image.offset}`
  }

  async #reportAbsent(identities: readonly LogIdentity[]): Promise<void> {
    for (const { topic, partition, directory } of identities) {
      const log = `${topic}-${partition}`
      if (!this.#written.has(log) || (await isPresent(this.#realDisk, directory))) continue
      const detail = 'if it is in another of log.dirs, a start finds it there: name those with --other, and check again'
      this.#report({ log, verdict: 'moved', detail })
    }
  }

  #onDamagedFile(path: string): void {
    const detail = 'it is missing or damaged: the next start makes it anew, and no record is lost by that'
    this.#report({ log: path.replace(`${this.#directory}/`, ''), verdict: 'damaged', detail })
  }

  /** Notes a partition that has records in the journal but was not among the checked logs. */
  #noteUnknown(topicId: Uuid, partition: number): void {
    if (this.#deletedTopics.has(topicId)) return
    if (this.#image.topics.byId(topicId)?.partitions[partition] === undefined) {
      this.#unknown.add(`${topicId}-${partition}`)
    }
  }

  async #reportStrays(placement: Placement): Promise<void> {
    for (const log of this.#unknown) {
      const detail = 'the journal has its records, but no topic has its id: the next start sets them aside'
      this.#report({ log, verdict: 'stray', detail })
    }
    for (const { path, topicId, sinceMs } of await listStrays(this.#disk, this.#directory)) {
      const hasDay = sinceMs !== null && sinceMs !== NEVER_MS
      const detail = hasDay
        ? 'its replica has left this directory: ' +
          `it is kept until ${new Date(sinceMs + STRAYS_KEPT_MS).toISOString()}` +
          ', and for as long as the tier lacks its records'
        : `metadata does not have it here, and its topic id is ${topicId}: ` +
          'it stays until you remove it, or its topic is deleted'
      this.#report({ log: path.slice(this.#directory.length + 1), verdict: 'stray', detail })
    }
    for (const name of await this.#disk.list(this.#directory)) {
      const [, topic, partition] = /^(.+)-(\d+)$/.exec(name) ?? []
      if (topic === undefined || topic === METADATA_TOPIC || name.startsWith('millrace')) continue
      const { topicId, isDamaged } = await readTopicId(this.#disk, `${this.#directory}/${name}`)
      const known = this.#image.topics.byName(topic)
      const isKnown = known?.partitions[Number(partition)] !== undefined
      const isItsTopic = isKnown && (topicId === null || topicId === known.topicId)
      if (isItsTopic) {
        const named = { topic, topicId: known.topicId, partition: Number(partition) }
        if (placement.directoryOf(named, this.#directory) === null) {
          this.#report({ log: name, ...placement.outsideHome(named, this.#directory) })
          continue
        }
        const detail = "it names no intact topic id: the partition's next segment corrects that"
        // A power cut may have torn the file of a directory that has no records yet.
        if (isDamaged && this.#written.has(name))
          this.#report({ log: `${name}/${METADATA_FILE}`, verdict: 'damaged', detail })
        continue
      }
      const hasDamagedId = isKnown && topicId !== null && !isOtherTopicId(topicId, known.topicId)
      if (this.#written.has(name) || hasDamagedId) {
        const detail = `it has the id ${topicId} instead of ${known?.topicId}: the partition's next segment corrects that`
        this.#report({ log: `${name}/${METADATA_FILE}`, verdict: 'damaged', detail })
        continue
      }
      const detail = `no topic has its id, ${topicId ?? 'which is missing'}: nothing reads it`
      this.#report({ log: name, verdict: 'stray', detail })
    }
  }

  /** The arena has room for the longest journal file, and for the log states of a checkpoint. */
  async #arena(directory: string): Promise<Arena> {
    let bytes = 0
    for (const name of await this.#disk.list(directory)) {
      if (!SHARD_FILE.test(name)) continue
      bytes = Math.max(bytes, await this.#disk.sizeOf(`${directory}/${name}`).catch(ifUnreadable(0)))
    }
    const { arenaBlockBytes } = LIMITS
    const blocks = Math.ceil(Math.min(bytes, JOURNAL_FILE_BYTES_MAX) / arenaBlockBytes)
    return new Arena(createArenaMemory(Math.max(1, blocks) * arenaBlockBytes, arenaBlockBytes))
  }
}
