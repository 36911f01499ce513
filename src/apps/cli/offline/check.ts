// `millrace log check`: checks an unused log directory for corruption, and reports what the next start would do with
// it.
//
// It runs the real recovery on a disk that discards writes (base/lib/dry-run-disk.ts), so the report is exactly what a
// start would do. It also reads in full the fsynced segments, which recovery trusts.

import { LIMITS } from '../../../base/config/limits.ts'
import { topicSettings } from '../../../base/config/topic-configs.ts'
import { bootId } from '../../../base/lib/boot-id.ts'
import { DryRunDisk } from '../../../base/lib/dry-run-disk.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { withFile } from '../../../base/lib/with-file.ts'
import { Arena, createArenaMemory } from '../../../base/memory/arena.ts'
import { indexOfDirectory, isUnplaced } from '../../../base/model/directory-ids.ts'
import { METADATA_TOPIC } from '../../../base/model/ids.ts'
import { PartitionMap } from '../../../base/model/partition-map.ts'
import { type Uuid, uuidToWords, ZERO_UUID } from '../../../base/model/uuid.ts'
import type { Native } from '../../../base/native/contract.ts'
import { MetadataImage } from '../../../cluster/metadata/image.ts'
import type { TopicImage } from '../../../cluster/metadata/topics.ts'
import { mendIdentities } from '../../../cluster/raft/store/copies/identity-copy.ts'
import { mendFromCopies } from '../../../cluster/raft/store/copies/mending.ts'
import { readLogDirectory } from '../../../cluster/raft/store/log-directory.ts'
import { metadataDirectory } from '../../../cluster/raft/store/metadata-log.ts'
import { recoverMetadata } from '../../../cluster/raft/store/recovery.ts'
import { type Checkpoint, SHARD_FILE } from '../../../storage/journal/checkpoint.ts'
import { Incarnations, incarnationFilesIn } from '../../../storage/journal/incarnations.ts'
import type { LogIdentity } from '../../../storage/log/identity.ts'
import { PartitionLog } from '../../../storage/log/partition-log.ts'
import { readRecoveryPoints } from '../../../storage/shard-storage/checkpoint/clean-shutdown.ts'
import { requireKnownFormat } from '../../../storage/shard-storage/disk/format-version.ts'
import { LogStartCheckpoint } from '../../../storage/shard-storage/disk/log-start-checkpoint.ts'
import { CLEAN_OFFSETS_FILE, OffsetCheckpoint } from '../../../storage/shard-storage/disk/offset-checkpoint.ts'
import { isOtherTopicId, METADATA_FILE, topicIdIn } from '../../../storage/shard-storage/disk/renamed-directories.ts'
import { listStrays, STRAYS_KEPT_MS } from '../../../storage/shard-storage/disk/stray-directories.ts'
import { type Evidence, knownOf } from '../../../storage/shard-storage/recovery/evidence.ts'
import { readLastRun, untornTopicsOf } from '../../../storage/shard-storage/recovery/last-run.ts'
import { recoverLog } from '../../../storage/shard-storage/recovery/log-recovery.ts'
import { trustedCheckpoints } from '../../../storage/shard-storage/recovery/shard-recovery.ts'
import type { Finding } from './finding.ts'
import { JournalCheck } from './journal-check.ts'
import { checkSegments, faultsOf } from './segment-check.ts'

/** A longer file cannot be a journal, so no memory is allocated for it. */
const JOURNAL_FILE_BYTES_MAX = 1 << 30

export interface CheckOptions {
  readonly disk: Disk
  readonly directory: string
  /** The node's first log directory, and the directory of its metadata log. Both may be the same as `directory`. */
  readonly firstDirectory: string
  readonly metadataLogDir: string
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
  readonly #disk: DryRunDisk
  readonly #directory: string
  readonly #firstDirectory: string
  readonly #metadataLogDir: string
  readonly #deletedTopics = new Set<Uuid>()
  /** The partitions that have records in the journal but are not in the metadata. */
  readonly #unknown = new Set<string>()
  /** The partition directories that the checkpoint or the journal knows to have their topic's records. */
  readonly #written = new Set<string>()
  #directoryId: Uuid = ZERO_UUID
  #nodeId = -1
  #untornTopics: readonly Uuid[] = []
  /** The journals cannot be read, so the next start truncates nothing. */
  #isStartRefused = false
  readonly #native: Native
  readonly #print: (finding: Finding) => void
  /** With a damaged journal, a log counts as whole only after the replay. Its finding waits here until then. */
  #wholeSoFar: Map<string, Finding> | null = null
  readonly #image = new MetadataImage()
  readonly #logs = new PartitionMap<PartitionLog>()
  /** The recovery points by topic and partition, if another broker implementation used the directory last. */
  #recoveryPoints: ReadonlyMap<string, number> = new Map()
  /** The log start offsets that DeleteRecords has set, by topic and partition. */
  #starts: ReadonlyMap<string, number> = new Map()
  /** The offsets up to which logs are compacted, by topic and partition. */
  #cleanOffsets: ReadonlyMap<string, number> = new Map()

  constructor({ disk, directory, firstDirectory, metadataLogDir, native, report }: CheckOptions) {
    this.#disk = new DryRunDisk(disk)
    this.#directory = directory
    this.#firstDirectory = firstDirectory
    this.#metadataLogDir = metadataLogDir
    this.#native = native
    this.#print = report
  }

  async run(): Promise<void> {
    const [identity] = await mendIdentities(this.#disk, [this.#directory], null)
    if (identity !== undefined) return this.#onDamagedFile(identity)
    // Without the metadata it is unknown which logs should exist.
    if (!(await this.#attempt(METADATA_TOPIC, () => this.#readMetadata()))) return
    const arena = await this.#arena()
    const starts = this.#starts
    let evidence: Evidence = {
      journals: [],
      rows: new PartitionMap(),
      journalEntries: new PartitionMap(),
      lostWrites: null,
      starts,
    }
    let journal: JournalCheck | null = null
    const isJournalReadable = await this.#attempt('journal', async () => {
      const checkpoints = await this.#readCheckpoints()
      const options = {
        arena,
        native: this.#native,
        disk: this.#disk,
        directory: this.#directory,
        report: (finding: Finding) => this.#report(finding),
      }
      journal = new JournalCheck({ ...options, logs: this.#logs }, checkpoints)
      evidence = await journal.open(starts)
      return null
    })
    this.#isStartRefused = !isJournalReadable
    if (evidence.journals.some(({ damage }) => damage !== null)) this.#wholeSoFar = new Map()
    for (const topic of this.#image.topics.all()) {
      for (const partition of topic.partitions.keys()) {
        if (!this.#isHere(topic, partition)) continue
        await this.#attempt(`${topic.name}-${partition}`, () => this.#checkLog(topic, partition, evidence))
      }
    }
    if (isJournalReadable) {
      await this.#attempt('journal', () =>
        journal!.run(evidence, (topicId, partition) => this.#noteUnknown(topicId, partition)),
      )
    }
    for (const finding of this.#wholeSoFar?.values() ?? []) this.#print(finding)
    this.#wholeSoFar = null
    await this.#reportStrays()
  }

  #report(finding: Finding): void {
    if (this.#wholeSoFar !== null && finding.verdict === 'whole') this.#wholeSoFar.set(finding.log, finding)
    else {
      this.#wholeSoFar?.delete(finding.log)
      this.#print(finding)
    }
  }

  /** After another broker implementation, a start ignores the journals and checkpoints, and uses only the segments. */
  async #readCheckpoints(): Promise<Checkpoint[]> {
    const broker = this.#image.brokers.get(this.#nodeId)
    const files = incarnationFilesIn(this.#disk, [this.#firstDirectory, this.#directory])
    const { isForeign } = await Incarnations.open(files, broker?.incarnationId ?? null)
    if (isForeign) {
      this.#recoveryPoints = await readRecoveryPoints(this.#disk, this.#directory)
      return []
    }
    const checkpoints = await trustedCheckpoints(this.#disk, this.#directory, this.#native)
    for (const { corruptPath, generation } of checkpoints) {
      if (corruptPath === null) continue
      const detail = `its copy is intact, and the next start uses that: generation ${generation}`
      this.#report({ log: corruptPath.slice(this.#directory.length + 1), verdict: 'damaged', detail })
    }
    return checkpoints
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
    const { nodeId, directoryId } = (await readLogDirectory(this.#disk, this.#directory))!
    this.#nodeId = nodeId
    this.#untornTopics = untornTopicsOf(await readLastRun(this.#disk, this.#directory, bootId(), 0))
    this.#directoryId = directoryId
    const onMalformed = (path: string) => this.#onDamagedFile(path)
    const topicIdOf = (topic: string) => this.#image.topics.byName(topic)?.topicId
    const starts = await LogStartCheckpoint.open(this.#disk, this.#directory, topicIdOf, onMalformed)
    const cleaned = await OffsetCheckpoint.open(
      this.#disk,
      `${this.#directory}/${CLEAN_OFFSETS_FILE}`,
      topicIdOf,
      onMalformed,
    )
    this.#cleanOffsets = new Map(
      cleaned.offsets.map(({ topic, partition, offset }) => [`${topic} ${partition}`, offset]),
    )
    this.#starts = new Map(starts.starts.map(({ topic, partition, offset }) => [`${topic} ${partition}`, offset]))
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

  /** A replica without an assigned directory is in the first one. */
  #isHere(topic: TopicImage, partition: number): boolean {
    const { replicas, directories } = topic.partitions[partition]!
    const replica = replicas.indexOf(this.#nodeId)
    if (replica < 0) return false
    const id = directories[replica]
    return isUnplaced(id) ? this.#directory === this.#firstDirectory : indexOfDirectory([this.#directoryId], id!) === 0
  }

  async #checkLog(topic: TopicImage, partition: number, evidence: Evidence): Promise<string | null> {
    const { name, topicId } = topic
    const { leaderEpoch, replicas } = topic.partitions[partition]!
    const config = topicSettings(this.#image.configs.ofTopic(name), () => undefined)
    const identity: LogIdentity = {
      topic: name,
      topicId,
      partition,
      directory: `${this.#directory}/${name}-${partition}`,
    }
    const known = knownOf(identity, evidence)
    const { syncedOffset, checkpointRow } = known
    const hasGaps = config.cleanupPolicy.compact || (this.#cleanOffsets.get(`${name} ${partition}`) ?? 0) > 0
    if ((checkpointRow?.drainedOffset ?? 0) > 0 || syncedOffset > 0) this.#written.add(`${name}-${partition}`)
    this.#disk.reset()
    const recovered = await recoverLog({
      ...known,
      disk: this.#disk,
      identity,
      config,
      mayHaveGaps: known.isForeign && hasGaps,
      leaderEpoch,
      leaderEpochMax: leaderEpoch,
      isReplicated: replicas.length > 1,
      syncedOffset: Math.max(syncedOffset, this.#recoveryPoints.get(`${name} ${partition}`) ?? 0),
      isRestJournaled: checkpointRow === undefined && !known.isForeign && config.durable && !known.mayLackEntries,
      isUntorn: this.#untornTopics.includes(topicId) && !config.durable && !known.isForeign,
      onDamagedFile: (path) => this.#onDamagedFile(path),
      evictFile: this.#native.evictFile,
      crc32c: this.#native.crc32c,
      nowMs: 0,
    })
    const holes = recovered.damage?.holes ?? []
    const faults = await checkSegments(
      {
        disk: this.#disk,
        native: this.#native,
        hasGaps: hasGaps || recovered.isSparse === true || holes.length > 0,
        leaderEpochMax: leaderEpoch,
      },
      recovered,
    )
    const rolls = { wallMs: 0, chance: () => 0 }
    this.#logs.set(topicId, partition, new PartitionLog(identity, uuidToWords(topicId), config, recovered, rolls))
    if (recovered.damage !== undefined) faults.push(...faultsOf(recovered.damage))
    if (faults.length > 0) throw new Error(faults.join('; '))
    const torn = this.#isStartRefused ? null : this.#tornIn(identity.directory)
    if (torn === null) return detailOf(recovered.segments, recovered)
    this.#report({ log: `${name}-${partition}`, verdict: 'torn', detail: torn })
    return null
  }

  #onDamagedFile(path: string): void {
    const detail = 'it is missing or damaged: the next start makes it anew, and no record is lost by that'
    this.#report({ log: path.replace(`${this.#directory}/`, ''), verdict: 'damaged', detail })
  }

  /** Describes what recovery would truncate. Those bytes are in the journal, or were never acknowledged. */
  #tornIn(directory: string): string | null {
    const isSegment = (path: string) => path.endsWith('.log')
    const name = (path: string) => path.slice(directory.length + 1)
    const truncations = this.#disk
      .truncationsIn(directory)
      .filter(({ path }) => isSegment(path))
      .map(({ path, from, to }) => `${name(path)}: the next start truncates ${from - to} bytes from byte ${to} on`)
    const removed = this.#disk.removedIn(directory).filter(isSegment)
    const all = [...truncations, ...removed.map((path) => `${name(path)}: the next start removes it`)]
    return all.length === 0 ? null : all.join('; ')
  }

  /** Notes a partition that has records in the journal but was not among the checked logs. */
  #noteUnknown(topicId: Uuid, partition: number): void {
    if (this.#deletedTopics.has(topicId)) return
    if (this.#image.topics.byId(topicId)?.partitions[partition] === undefined) {
      this.#unknown.add(`${topicId}-${partition}`)
    }
  }

  async #reportStrays(): Promise<void> {
    for (const log of this.#unknown) {
      const detail = 'the journal has its records, but no topic has its id: the next start sets them aside'
      this.#report({ log, verdict: 'stray', detail })
    }
    for (const { path, topicId, sinceMs } of await listStrays(this.#disk, this.#directory)) {
      const until = sinceMs === null ? 'a day after the next start' : new Date(sinceMs + STRAYS_KEPT_MS).toISOString()
      const detail = `metadata had no topic with its id, ${topicId}: it is kept until ${until}`
      this.#report({ log: path.slice(this.#directory.length + 1), verdict: 'stray', detail })
    }
    for (const name of await this.#disk.list(this.#directory)) {
      const [, topic, partition] = /^(.+)-(\d+)$/.exec(name) ?? []
      if (topic === undefined || topic === METADATA_TOPIC || name.startsWith('millrace')) continue
      const topicId = await topicIdIn(this.#disk, `${this.#directory}/${name}`)
      const known = this.#image.topics.byName(topic)
      const isKnown = known?.partitions[Number(partition)] !== undefined
      const isItsTopic = isKnown && (topicId === null || topicId === known.topicId)
      if (isItsTopic && this.#isHere(known, Number(partition))) continue
      const hasDamagedId = isKnown && topicId !== null && !isItsTopic && !isOtherTopicId(topicId, known.topicId)
      if (this.#written.has(name) || hasDamagedId) {
        const detail = `it has the id ${topicId} instead of ${known?.topicId}: the partition's next segment corrects that`
        this.#report({ log: `${name}/${METADATA_FILE}`, verdict: 'damaged', detail })
        continue
      }
      const why = isItsTopic
        ? 'the partition is assigned elsewhere'
        : `no topic has its id, ${topicId ?? 'which is missing'}`
      const detail = `${why}: nothing reads it`
      this.#report({ log: name, verdict: 'stray', detail })
    }
  }

  /** The arena has room for the longest journal file, and for the log states of a checkpoint. */
  async #arena(): Promise<Arena> {
    let bytes = 0
    for (const name of await this.#disk.list(this.#directory)) {
      if (!SHARD_FILE.test(name)) continue
      bytes = Math.max(bytes, await withFile(this.#disk, `${this.#directory}/${name}`, (file) => file.size()))
    }
    const { arenaBlockBytes } = LIMITS
    const blocks = Math.ceil(Math.min(bytes, JOURNAL_FILE_BYTES_MAX) / arenaBlockBytes)
    return new Arena(createArenaMemory(Math.max(1, blocks) * arenaBlockBytes, arenaBlockBytes))
  }
}

function detailOf(segments: readonly { drainedBytes: number }[], log: { logStartOffset: number; endOffset: number }) {
  const bytes = segments.reduce((sum, { drainedBytes }) => sum + drainedBytes, 0)
  return `offsets ${log.logStartOffset} to ${log.endOffset}, ${bytes} bytes in ${segments.length} ${segments.length === 1 ? 'segment' : 'segments'}`
}
