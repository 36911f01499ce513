// Holds one partition's manifest against its objects, and plans its repair. It changes nothing.
import { forEachLimited } from '../../../base/lib/limited.ts'
import { Damaged, damageOf } from '../format/documents.ts'
import { type Manifest, startingAt } from '../format/manifest.ts'
import type { Named, Revision } from '../partition/manifest-object.ts'
import { type Depth, RunChecker } from '../partition/run-checker.ts'
import { choosePieces, lossesOf, type Piece } from './pieces.ts'
import { type Scan, type Source, scanRun } from './run-scan.ts'

const AT_ONCE = 4
const ATTEMPTS_MAX = 5

export interface Finding {
  /** A repair mends damage, and can only give up a loss. A note needs neither. */
  readonly kind: 'loss' | 'damage' | 'note'
  readonly message: string
  /** A loss has the offsets from the first up to the second. */
  readonly offsets?: readonly [from: number, to: number]
}

export interface SurveyOptions extends Source {
  readonly depth: Depth
  /** It stands in for a manifest that is missing or corrupt. */
  readonly empty: Manifest
  /** The offsets that the store had by the cluster's saved state. */
  readonly expected: readonly [start: number, end: number] | null
  /** A leader may be in the middle of an upload. */
  readonly isInUse: boolean
}

export interface Survey {
  readonly source: Source
  /** A repair replaces exactly this. */
  readonly before: Revision | null
  /** It has the start and the epochs of the repaired manifest. */
  readonly manifest: Manifest
  readonly pieces: readonly Piece[]
  readonly objects: readonly Named[]
  readonly findings: readonly Finding[]
  readonly needsRepair: boolean
}

/** A leader may remove objects meanwhile, so damage counts only in a run that the manifest still lists afterwards. */
export async function surveyPartition(options: SurveyOptions): Promise<Survey> {
  const { object, crc32c, depth } = options
  const checker = new RunChecker(object, crc32c)
  const damaged = new Map<string, boolean>()
  let found = await object.read().catch(damageOf)
  for (let attempt = 1; attempt <= ATTEMPTS_MAX && found !== null && !(found instanceof Damaged); attempt++) {
    const runs = found.manifest.runs.filter(({ name }) => !damaged.has(name))
    await forEachLimited(runs, AT_ONCE, async (run) =>
      damaged.set(run.name, (await checker.check(run, depth)) !== null),
    )
    if (!runs.some(({ name }) => damaged.get(name))) break
    found = await object.read().catch(damageOf)
  }
  const objects = await object.list()
  const { before, manifest, findings } = await basisOf(found, objects, options)
  const byName = new Map(objects.map((each) => [each.name, each]))
  const known = new Set([...manifest.runs.map(({ name }) => name), ...(manifest.kept ?? [])])
  const unlisted = objects.filter(
    ({ name, keys }) => !known.has(name) && keys.some((key) => /\.(log|index)$/.test(key)),
  )
  const suspect = manifest.runs
    .filter(({ name }) => damaged.get(name))
    .map((run) => byName.get(run.name) ?? { ...run, leaderEpoch: 0, keys: [], logs: [] })
  const scans = new Map<string, Scan>()
  await forEachLimited([...suspect, ...unlisted], AT_ONCE, async (named) =>
    scans.set(named.name, await scanRun(named, options)),
  )

  const isGrowing = options.isInUse && findings.length === 0
  const others = unlisted.map(({ name }) => scans.get(name)!).filter(({ damage }) => !isGrowing || damage === null)
  const candidates: Piece[] = [
    ...manifest.runs.map((listed) => ({
      baseOffset: listed.baseOffset,
      endOffset: listed.endOffset,
      listed,
      scan: scans.get(listed.name),
    })),
    ...others.map((scan) => ({ baseOffset: scan.baseOffset, endOffset: scan.endOffset, scan })),
  ]
  // A run without its index may be an upload that never ended, and one from before the last records' epoch is of a log
  // that was lost.
  const lastEpoch = [manifest, ...others].reduce((last, { epochs }) => Math.max(last, epochs.at(-1)?.[0] ?? 0), 0)
  const ends = others.flatMap(({ index, endOffset, leaderEpoch }) =>
    isGrowing || index === null || leaderEpoch < lastEpoch ? [] : endOffset,
  )
  const requiredEnd = ends.reduce((a, b) => Math.max(a, b), Math.max(manifest.endOffset, options.expected?.[1] ?? 0))
  const { pieces, epochs } = choosePieces(manifest, candidates, requiredEnd)

  const end = pieces.at(-1)?.endOffset ?? manifest.endOffset
  if (end > manifest.endOffset && findings.length === 0)
    findings.push({
      kind: requiredEnd > manifest.endOffset ? 'damage' : 'note',
      message: `${object.folder}manifest ends at offset ${manifest.endOffset}, but the uploads went on to ${end}`,
    })
  const losses = pieces.flatMap(lossesOf)
  for (const { name } of suspect) {
    const message = scans.get(name)!.damage?.message
    if (message !== undefined && !losses.some(({ cause }) => cause === message))
      findings.push({ kind: 'damage', message })
  }
  for (const { from, to, cause } of losses)
    findings.push({
      kind: 'loss',
      offsets: [from, to],
      message: `records at offsets ${from} to ${to - 1} are lost: ${cause}`,
    })
  const needsRepair = findings.length > 0
  const notes = notesOn(
    pieces,
    objects.filter(({ name }) => !isGrowing || known.has(name)),
    scans,
  )
  return {
    source: options,
    before,
    manifest: { ...manifest, epochs },
    pieces,
    objects,
    findings: [...findings, ...notes],
    needsRepair,
  }
}

/** Resolves to the manifest that the repair begins with. */
async function basisOf(
  found: Revision | Damaged | null,
  objects: readonly Named[],
  { object, empty, expected }: SurveyOptions,
) {
  const findings: Finding[] = []
  if (found !== null && !(found instanceof Damaged)) return { before: found, manifest: found.manifest, findings }
  const runs = objects.filter(({ keys }) => !keys[0]!.endsWith('.page'))
  const start =
    expected?.[0] ?? runs.reduce((least, { baseOffset }) => Math.min(least, baseOffset), runs[0]?.baseOffset ?? 0)
  const unknown =
    expected === null ? `: its objects begin at offset ${start}, and it is unknown where the log began and ended` : ''
  if (found !== null || objects.length > 0 || expected !== null)
    findings.push({ kind: 'damage', message: `${found?.message ?? `${object.folder}manifest is missing`}${unknown}` })
  return { before: found && (await object.standIn(empty)), manifest: startingAt(empty, start), findings }
}

function notesOn(pieces: readonly Piece[], objects: readonly Named[], scans: ReadonlyMap<string, Scan>): Finding[] {
  const used = new Set(pieces.map(({ listed, scan }) => (listed ?? scan)?.name))
  const partial = pieces
    .filter(({ listed }) => listed?.isPartial)
    .map(
      ({ baseOffset, endOffset }) => `a repair has given up records between offsets ${baseOffset} and ${endOffset - 1}`,
    )
  const unused = objects
    .filter(({ name, logs }) => logs.length > 0 && !used.has(name))
    .map(({ name, baseOffset }) => {
      const damage = scans.get(name)?.damage
      return `the run ${name}, from offset ${baseOffset} on, is kept but not served${damage ? `: ${damage.message}` : ''}`
    })
  return [...partial, ...unused].map((message) => ({ kind: 'note', message }))
}
