// Presents results: on the terminal, and as a page for each row. Targets appear on the terminal only.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { propertiesOf } from '../../test/kit/settings.ts'
import type { CeilingRun } from '../load/ceiling.ts'
import { machineLines, RESULTS, tableHead, tableRow } from './page.ts'
import { type Comparison, compare, type Measures, type Pair, type Sample, type Targets, validOf } from './pairs.ts'
import type { Shape } from './peer.ts'
import { plot } from './plots.ts'
import { compactJson, type Result, resultName, type VariantResult } from './results.ts'
import { digits, isTelling, rangeText, spreadOf, spreadText } from './statistics.ts'

/** Git ignores this folder. */
const RAW = join(RESULTS, '../../.cache/bench')
const LEGEND = [
  'Each cell gives the median [least–greatest] of the valid pairs. The ratio is taken pair by pair; above 1 it favours millrace.',
  "The prediction is the 95 % interval for another pair's ratio. The last run, if there were several, is compared with the",
  'prediction from the earlier ones.',
]

export function printSample(label: string, measures: Measures, { values, syncUs, stolen = 0, isNoisy }: Sample): void {
  const shown = Object.entries(measures).map(([key, { title, unit }]) => `${title} ${digits(values[key])} ${unit}`)
  const noise = isNoisy ? ' | other processes took CPU' : ''
  console.log(
    `  ${label}: ${shown.join(', ')} | 4 KiB fsync ${digits(syncUs)} µs, steal ${digits(100 * stolen)} %${noise}`,
  )
}

export function printResult(result: Result): void {
  for (const variant of result.variants) {
    const targets = compare(variant.measures, variant.pairs).flatMap((each) => targetLines(each, variant.targets))
    console.log(['', ...variantLines(result, variant), ...targets].join('\n'))
  }
}

/** Writes the row's page and compact JSON. Raw samples and the plot go outside git. */
export async function keepResult(folder: string, result: Result): Promise<void> {
  const name = resultName(result)
  const raw = folder === RESULTS ? RAW : join(folder, 'raw')
  mkdirSync(raw, { recursive: true })
  writeFileSync(join(folder, `${name}.json`), compactJson(result))
  writeFileSync(join(folder, `${name}.md`), pageOf(result, folder))
  writeFileSync(join(raw, `${name}.json`), JSON.stringify(result))
  writeFileSync(join(raw, `${name}.svg`), await plot(result))
}

export function pageOf(result: Result, folder: string): string {
  const { row, ours, theirs, machine } = result
  const runs = ceilingRuns(folder, machine.cpu)
  return [
    `# Row ${row.number}: ${row.title}`,
    '',
    `${sidesText(result)}. Durability: ${row.durability}.`,
    ...(row.floor === undefined ? [] : [`Floor: ${row.floor}.`]),
    ...runs.filter(({ name }) => row.floors?.includes(name)).map(floorText),
    ...runs.filter(({ name }) => name === row.ceiling).map(ceilingText),
    '',
    ...result.variants.flatMap((variant) => variantLines(result, variant)),
    ...LEGEND,
    '',
    ...machineLines(machine),
    ...[ours, theirs].map(({ title, settings }) => `- ${title}: \`${propertiesOf(settings).join(' ')}\``),
    '',
  ].join('\n')
}

function sidesText({ ours, theirs, disk }: Result): string {
  const place = disk === undefined ? '' : `, on ${disk}`
  return `${ours.title} (${ours.chosen}) against ${theirs.title} (${theirs.chosen})${place}`
}

/** Returns the runs that `load/ceiling.ts --keep` has kept for this CPU. */
function ceilingRuns(folder: string, cpu: string): CeilingRun[] {
  const path = join(folder, 'ceiling.json')
  if (!existsSync(path)) return []
  const { machine, runs } = JSON.parse(readFileSync(path, 'utf8'))
  return machine.cpu === cpu ? runs : []
}

function floorText({ name, nullBroker, diskBytesPerSecond }: CeilingRun): string {
  const disk =
    diskBytesPerSecond === undefined ? '' : ` It writes ${digits(diskBytesPerSecond / 1e6)} MB/s to the disk.`
  return `A server that does only this work (${name}) takes ${nullBroker}.${disk}`
}

function ceilingText({ name, bytesPerSecond, requestsPerSecond, generator, p50Ns }: CeilingRun): string {
  const rates = `${digits(bytesPerSecond / 1e6)} MB/s, ${digits(requestsPerSecond)} requests/s, p50 ${digits(p50Ns / 1e6)} ms`
  return `Against the null broker (${name}), the load generator reaches ${rates}, and takes ${generator}.`
}

function variantLines({ ours, theirs }: Result, { variant, shapes, pairs, best, measures }: VariantResult): string[] {
  const voids = pairs.length - validOf(pairs).length
  const noisy = pairs.filter((pair) => pair.ours.isNoisy || pair.theirs.isNoisy).length
  const samples = pairs.flatMap((pair) => [pair.ours, pair.theirs])
  const stolen = Math.max(...samples.map((sample) => sample.stolen ?? 0))
  const shapeText = (shape?: Shape) => shape && `${shape.connections} connections × ${shape.inflight} in flight`
  const facts = [
    pairsText(pairs),
    voids > 0 && `${voids} void, in which the peer stayed well below its best of ${digits(best!)}`,
    stolen > 0 && `steal time up to ${digits(100 * stolen)} %`,
    noisy > 0 && `other processes took CPU in ${noisy}`,
    `4 KiB fsync before the samples ${spreadText(spreadOf(samples.map(({ syncUs }) => syncUs!)))} µs`,
    shapeText(shapes.ours),
    shapes.theirs && shapeText(shapes.theirs) !== shapeText(shapes.ours) && `for the peer ${shapeText(shapes.theirs)}`,
  ]
  return [
    `## ${variant}`,
    '',
    `${facts.filter(Boolean).join('; ')}.`,
    '',
    tableHead('measure', ours.title, theirs.title, 'ratio', 'prediction', 'last run'),
    ...compare(measures, pairs).map(measureLine),
    '',
  ]
}

function pairsText(pairs: Pair[]): string {
  const count = validOf(pairs).length
  const runs = new Set(pairs.map(({ run }) => run)).size
  return `${count} ${count === 1 ? 'pair' : 'pairs'}${runs === 1 ? '' : ` in ${runs} runs`}`
}

function measureLine({ label, ours, theirs, ratio, expected, repeat }: Comparison): string {
  const prediction = expected === null ? '' : isTelling(expected) ? rangeText(expected) : 'too wide'
  const last = repeat === null ? '' : `${digits(repeat.ratio)}, ${repeat.isWithin ? 'within' : 'outside'}`
  return tableRow(label, ...[ours, theirs, ratio].map(spreadText), prediction, last)
}

function targetLines({ key, label, ours, ratio: ratios }: Comparison, targets: Targets): string[] {
  if (targets[key] === undefined) return []
  const { ratio = 0, least = 0, most } = targets[key]
  const isMet = ratios.median >= ratio && ours.median >= least && ours.median <= (most ?? ours.median)
  const bounds = [ratio && `ratio ≥ ${ratio}`, least && `≥ ${least}`, most && `≤ ${most}`].filter(Boolean)
  return [`target for ${label}: ${bounds.join(', ')}: ${isMet ? 'met' : 'missed'}`]
}
