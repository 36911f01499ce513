// Compares one partition's manifest with the objects that the store really has, and plans a repair. The result is a
// survey: the findings for the operator, and the plan that rebuild.ts can carry out. A run, here as everywhere in
// tiered storage, is a stored range of batches.
//
// `millrace tier verify`, `repair` and `restore` all begin with a survey, through folders.ts. It has these steps:
// 1. It checks each run that the manifest lists. A manifest that is missing or corrupt counts as an empty one.
// 2. It scans the damaged runs, and those that the manifest does not list, to see what they still have.
// 3. It chooses among all these runs (pieces.ts), and describes what is wrong.
//
// Invariant: a survey changes nothing in the store, so it is safe while a leader uses the partition.
import { forEachLimited } from '../../../../base/lib/limited.ts'
import { Damaged, damageOf } from '../format/documents.ts'
import { type Manifest, startingAt } from '../format/manifest.ts'
import { isPage, type ObjectGroup, type Revision } from '../partition/partition-folder.ts'
import { type CheckDepth, RunChecker } from '../partition/run-checker.ts'
import { choosePieces, lossesOf, type Piece } from './pieces.ts'
import { type RunScan, scanRun } from './run-scan.ts'
import type { ScannedPartition } from './surviving-batches.ts'

/** More hide more of the store's latency, but each may have an object in memory. This was chosen, not measured. */
const RUNS_AT_ONCE = 4
/** This keeps a busy leader from prolonging a survey for ever: see `checkListedRuns`. It was chosen, not measured. */
const CHECK_ROUNDS_MAX = 5

/** The commands print findings as JSON, so the names and the order of their properties are part of the output. */
export interface Finding {
  /**
   * `damage` is something that a repair can put right without losing a record. `loss` means that records are gone, and
   * a repair can only give them up. A `note` is information for the operator.
   */
  readonly kind: 'loss' | 'damage' | 'note'
  readonly message: string
  /** The range of a loss. Its end is exclusive. */
  readonly offsets?: readonly [baseOffset: number, endOffset: number]
}

export interface SurveyOptions extends ScannedPartition {
  readonly depth: CheckDepth
  /** An empty manifest of the topic, which takes the place of one that is missing or corrupt. */
  readonly fallbackManifest: Manifest
  /**
   * The offsets that the tier had when the cluster last saved its state, if that is known. They reveal a loss that the
   * folder itself cannot show, such as that of the last runs together with the manifest.
   */
  readonly savedRange: readonly [startOffset: number, endOffset: number] | null
  /** Whether a running cluster uses the partition, so that its leader may be in the middle of an upload. */
  readonly isInUse: boolean
}

export interface Survey {
  readonly partition: ScannedPartition
  /** The revision that was surveyed, or null without a manifest. A repair fails if it has been replaced since. */
  readonly revision: Revision | null
  /** The old manifest or its substitute, already with the start and the leader epochs of the repaired one. */
  readonly manifest: Manifest
  /** The plan: each piece is a range of offsets that becomes one run of the repaired manifest. */
  readonly pieces: readonly Piece[]
  /** All runs and pages that the folder has. */
  readonly groups: readonly ObjectGroup[]
  readonly findings: readonly Finding[]
  readonly needsRepair: boolean
}

/** A manifest is read intact, is damaged, or is missing. */
type ManifestRead = Revision | Damaged | null

/** The manifest that a repair starts from. `finding` says why it is a substitute, if that is worth reporting. */
interface Baseline extends Pick<Survey, 'revision' | 'manifest'> {
  readonly finding: Finding | null
}

export async function surveyPartition(options: SurveyOptions): Promise<Survey> {
  const { manifestRead, damagedNames } = await checkListedRuns(options)
  const groups = await options.folder.listGroups()
  const baseline = await baselineOf(manifestRead, groups, options)
  const { manifest } = baseline

  // Kept runs were set aside on purpose, so they are not brought back.
  const knownNames = new Set([...manifest.runs.map((run) => run.name), ...(manifest.kept ?? [])])
  const unlistedGroups = groups.filter((group) => !knownNames.has(group.name) && hasRunObjects(group))
  const damagedGroups = groupsOfDamagedRuns(manifest, damagedNames, groups)
  const scans = await scanRuns([...damagedGroups, ...unlistedGroups], options)

  // A leader can upload only while its manifest is readable. An incomplete unlisted run is then no sign of damage.
  const mayBeUploading = options.isInUse && baseline.finding === null
  const unlistedScans = unlistedGroups
    .map((group) => scans.get(group.name)!)
    .filter((scan) => !mayBeUploading || scan.damage === null)

  const knownEnd = Math.max(manifest.endOffset, options.savedRange?.[1] ?? 0)
  const requiredEnd = mayBeUploading ? knownEnd : Math.max(knownEnd, endOfFinishedUploads(manifest, unlistedScans))
  const { pieces, epochs } = choosePieces(manifest, candidatesOf(manifest, scans, unlistedScans), requiredEnd)

  const manifestFinding = baseline.finding ?? staleManifestFinding(manifest, pieces, requiredEnd, options)
  const damagedScans = damagedGroups.map((group) => scans.get(group.name)!)
  const findings = findingsOfRuns(pieces, damagedScans)
  if (manifestFinding !== null) findings.unshift(manifestFinding)

  // These notes describe what a repair would leave as it is, so they do not count for `needsRepair`.
  const settledGroups = mayBeUploading ? groups.filter((group) => knownNames.has(group.name)) : groups
  const notes = [...notesOnPartialRuns(pieces), ...notesOnUnusedRuns(pieces, settledGroups, scans)]

  return {
    partition: options,
    revision: baseline.revision,
    manifest: { ...manifest, epochs },
    pieces,
    groups,
    findings: [...findings, ...notes],
    needsRepair: findings.length > 0,
  }
}

/**
 * Reads the manifest, and checks its runs. A leader may drop a run and remove its objects meanwhile, which looks like
 * damage. So after a failed check the manifest is read again, and the runs that are new in it are checked too. The
 * caller counts a damaged run only if the last manifest still lists it.
 */
async function checkListedRuns({
  folder,
  crc32c,
  depth,
}: SurveyOptions): Promise<{ manifestRead: ManifestRead; damagedNames: ReadonlySet<string> }> {
  const checker = new RunChecker(folder, crc32c)
  const checkedNames = new Set<string>()
  const damagedNames = new Set<string>()

  let manifestRead = await folder.readManifest().catch(damageOf)
  for (let round = 1; round <= CHECK_ROUNDS_MAX; round++) {
    if (manifestRead === null || manifestRead instanceof Damaged) break

    const uncheckedRuns = manifestRead.manifest.runs.filter((run) => !checkedNames.has(run.name))
    await forEachLimited(uncheckedRuns, RUNS_AT_ONCE, async (run) => {
      const damage = await checker.check(run, depth)
      checkedNames.add(run.name)
      if (damage !== null) damagedNames.add(run.name)
    })
    if (!uncheckedRuns.some((run) => damagedNames.has(run.name))) break

    manifestRead = await folder.readManifest().catch(damageOf)
  }
  return { manifestRead, damagedNames }
}

async function baselineOf(
  manifestRead: ManifestRead,
  groups: readonly ObjectGroup[],
  { folder, fallbackManifest, savedRange }: SurveyOptions,
): Promise<Baseline> {
  if (manifestRead !== null && !(manifestRead instanceof Damaged)) {
    return { revision: manifestRead, manifest: manifestRead.manifest, finding: null }
  }

  // Without a saved state, the log is taken to begin where its objects do.
  const baseOffsets = groups.filter((group) => !isPage(group)).map((group) => group.baseOffset)
  const lowestOffset = baseOffsets.reduce((lowest, offset) => Math.min(lowest, offset), baseOffsets[0] ?? 0)
  const startOffset = savedRange?.[0] ?? lowestOffset
  const manifest = startingAt(fallbackManifest, startOffset)

  // A partition that has never had a record may rightly have no manifest.
  const wasNeverUsed = manifestRead === null && groups.length === 0 && savedRange === null
  if (wasNeverUsed) return { revision: null, manifest, finding: null }

  let message = manifestRead?.message ?? `${folder.manifestKey} is missing`
  if (savedRange === null) {
    message += `: its objects begin at offset ${startOffset}, and it is unknown where the log began and ended`
  }
  const revision = manifestRead === null ? null : await folder.revisionOfUnreadable(fallbackManifest)
  return { revision, manifest, finding: { kind: 'damage', message } }
}

/** Pages, and the temporary files of a directory store, are not objects of a run. */
function hasRunObjects({ keys }: ObjectGroup): boolean {
  return keys.some((key) => /\.(log|index)$/.test(key))
}

/** A run of which no object is left gets an empty group, so that its scan reports the loss like any other. */
function groupsOfDamagedRuns(
  manifest: Manifest,
  damagedNames: ReadonlySet<string>,
  groups: readonly ObjectGroup[],
): ObjectGroup[] {
  const groupsByName = new Map(groups.map((group) => [group.name, group]))
  return manifest.runs
    .filter((run) => damagedNames.has(run.name))
    .map(
      ({ name, baseOffset }) => groupsByName.get(name) ?? { name, baseOffset, leaderEpoch: 0, keys: [], logKeys: [] },
    )
}

/** Resolves to a scan of every one of the groups, by name. */
async function scanRuns(groups: readonly ObjectGroup[], partition: ScannedPartition): Promise<Map<string, RunScan>> {
  const scans = new Map<string, RunScan>()
  await forEachLimited(groups, RUNS_AT_ONCE, async (group) => {
    scans.set(group.name, await scanRun(group, partition))
  })
  return scans
}

/**
 * Returns the highest offset that an unlisted run proves the log to have reached, or 0. Two kinds of run prove nothing.
 * One without its index may be an upload that never finished. One whose uploader is older than the latest epoch of any
 * record belongs to a log that was truncated or lost.
 */
function endOfFinishedUploads(manifest: Manifest, unlistedScans: readonly RunScan[]): number {
  let latestEpoch = 0
  for (const { epochs } of [manifest, ...unlistedScans]) latestEpoch = Math.max(latestEpoch, epochs.at(-1)?.[0] ?? 0)

  let endOffset = 0
  for (const scan of unlistedScans) {
    if (scan.index !== null && scan.leaderEpoch >= latestEpoch) endOffset = Math.max(endOffset, scan.endOffset)
  }
  return endOffset
}

function candidatesOf(
  manifest: Manifest,
  scans: ReadonlyMap<string, RunScan>,
  unlistedScans: readonly RunScan[],
): Piece[] {
  const listedCandidates = manifest.runs.map((run) => ({
    baseOffset: run.baseOffset,
    endOffset: run.endOffset,
    listed: run,
    scan: scans.get(run.name),
  }))
  const unlistedCandidates = unlistedScans.map((scan) => ({
    baseOffset: scan.baseOffset,
    endOffset: scan.endOffset,
    scan,
  }))
  return [...listedCandidates, ...unlistedCandidates]
}

/**
 * Returns a finding if the plan goes beyond the manifest's end. That is damage if the log is known to have gone
 * further. Otherwise it is only a note, since a leader may be about to list those runs.
 */
function staleManifestFinding(
  manifest: Manifest,
  pieces: readonly Piece[],
  requiredEnd: number,
  { folder }: ScannedPartition,
): Finding | null {
  const plannedEnd = pieces.at(-1)?.endOffset ?? manifest.endOffset
  if (plannedEnd <= manifest.endOffset) return null

  return {
    kind: requiredEnd > manifest.endOffset ? 'damage' : 'note',
    message: `${folder.manifestKey} ends at offset ${manifest.endOffset}, but the uploads went on to ${plannedEnd}`,
  }
}

/**
 * Returns the damage of listed runs, and then the plan's losses. Damage that causes a loss appears only as that loss.
 */
function findingsOfRuns(pieces: readonly Piece[], damagedScans: readonly RunScan[]): Finding[] {
  const losses = pieces.flatMap(lossesOf)
  const findings: Finding[] = []

  for (const { damage } of damagedScans) {
    if (damage === null) continue
    const causesLoss = losses.some((loss) => loss.cause === damage.message)
    if (!causesLoss) findings.push({ kind: 'damage', message: damage.message })
  }

  for (const { baseOffset, endOffset, cause } of losses) {
    findings.push({
      kind: 'loss',
      offsets: [baseOffset, endOffset],
      message: `records at offsets ${baseOffset} to ${endOffset - 1} are lost: ${cause}`,
    })
  }
  return findings
}

function notesOnPartialRuns(pieces: readonly Piece[]): Finding[] {
  return pieces
    .filter((piece) => piece.listed?.isPartial)
    .map(({ baseOffset, endOffset }) => ({
      kind: 'note',
      message: `a repair has given up records between offsets ${baseOffset} and ${endOffset - 1}`,
    }))
}

/** Returns a note for each run with records that is in the store, but not in the plan. */
function notesOnUnusedRuns(
  pieces: readonly Piece[],
  groups: readonly ObjectGroup[],
  scans: ReadonlyMap<string, RunScan>,
): Finding[] {
  const usedNames = new Set(pieces.map(({ listed, scan }) => listed?.name ?? scan?.name))
  const unusedGroups = groups.filter((group) => group.logKeys.length > 0 && !usedNames.has(group.name))

  return unusedGroups.map(({ name, baseOffset }) => {
    const damage = scans.get(name)?.damage
    const reason = damage ? `: ${damage.message}` : ''
    return { kind: 'note', message: `the run ${name}, from offset ${baseOffset} on, is kept but not served${reason}` }
  })
}
