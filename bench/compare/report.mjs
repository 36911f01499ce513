// What a comparison says: on the terminal while it runs, as JSON with every sample, as Markdown, and as a picture.
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { plot } from './plots.mjs'
import { digits, isTelling, median, rangeText, spreadText } from './statistics.mjs'

const summaryFile = fileURLToPath(new URL('../RESULTS.md', import.meta.url))
export const resultsFolder = fileURLToPath(new URL('../results', import.meta.url))

export function printSample(row, side, variant, { values, syncUs, stolen, cpu, isNoisy }) {
  const shown = Object.entries(row.measures).map(([key, { title, unit }]) => `${title} ${digits(values[key])} ${unit}`)
  const noise = isNoisy ? ` | other work took ${digits(cpu.others)} CPU-s` : ''
  console.log(
    `  ${variant} ${side.peer.name}: ${shown.join(', ')} | 4 KiB sync ${digits(syncUs)} µs, host took ${digits(100 * stolen)} %${noise}`,
  )
}

export function printResult(result) {
  for (const variant of result.variants) console.log(`\n${variantLines(result, variant).join('\n')}`)
}

/** Writes the row's JSON, Markdown and SVG, and the summary of all rows again. */
export async function keepResult(folder, result) {
  mkdirSync(folder, { recursive: true })
  const base = join(folder, fileName(result))
  // The runs' histograms are kept as one a side: the runs' own percentiles are in their values.
  const kept = JSON.stringify(result, (key, value) => (key === 'buckets' ? undefined : value))
  writeFileSync(`${base}.json`, `${kept}\n`)
  writeFileSync(`${base}.md`, markdownOf(result, folder))
  writeFileSync(`${base}.svg`, await plot(result))
  if (folder === resultsFolder) writeFileSync(summaryFile, summaryOf(folder))
}

/** The result of the same row and sides that was kept: of `ours` and `theirs` only their names and settings' names count. */
export function keptResult(folder, result) {
  return JSON.parse(readFileSync(join(folder, `${fileName(result)}.json`), 'utf8'))
}

function fileName({ row, ours, theirs }) {
  const beside = ours.chosen === theirs.chosen ? '' : `-beside-${ours.chosen}`
  return `row-${`${row.number}`.padStart(2, '0')}-${row.name}-${theirs.name}-${theirs.chosen}${beside}`
}

/** What stood beside the null broker in one of `ceiling.mjs --keep`'s modes, if that was measured on the same machine. */
function besideNullBroker(folder, mode, { cpu }) {
  const path = join(folder, 'ceiling.json')
  if (mode === undefined || !existsSync(path)) return null
  const { machine, rows } = JSON.parse(readFileSync(path, 'utf8'))
  return machine === cpu ? (rows.find(({ name }) => name === mode) ?? null) : null
}

function markdownOf(result, folder) {
  const { row, ours, theirs, machine } = result
  const ceiling = besideNullBroker(folder, row.ceiling, machine)
  const floors = (row.floors ?? [])
    .map((mode) => besideNullBroker(folder, mode, machine))
    .filter((each) => each !== null)
  const lines = [
    `# Row ${row.number}: ${row.title}`,
    '',
    `${ours.title} (${ours.chosen}) beside ${theirs.title} (${theirs.chosen}). Durability: ${row.durability}.`,
    `Target: ${row.target}. Floor: ${row.floor}.`,
    ...floors.map(floorText),
    ...(ceiling === null ? [] : [ceilingText(ceiling)]),
    '',
  ]
  for (const variant of result.variants) lines.push(...variantLines(result, variant))
  lines.push(
    'Median [least–greatest] of the pairs that count; times better: pair by pair. Another run: where its ratio is to be expected,',
    'nineteen times of twenty; unsettled if the pairs differ too much to say. Last run: its ratio, and whether it was where the',
    'runs before had it expected.',
    '',
    ...Object.entries(machine).map(([key, value]) => `- ${key}: ${value}`),
    `- ${ours.title}: \`${settingsText(ours.settings)}\``,
    `- ${theirs.title}: \`${settingsText(theirs.settings)}\``,
    '',
  )
  return lines.join('\n')
}

function floorText({ name, nullBroker, diskBytesPerSecond }) {
  const { cpuSecondsPerGB, cpuSecondsPerMillionRecords, cpuMicrosecondsPerRequest } = nullBroker
  const disk =
    diskBytesPerSecond === undefined ? '' : ` The disk takes ${digits(diskBytesPerSecond / 1e6)} MB/s from it.`
  return (
    `A server that does no more than this (${name}) takes ${digits(cpuSecondsPerGB)} CPU-s/GB, ` +
    `${digits(cpuSecondsPerMillionRecords)} s a million records, ${digits(cpuMicrosecondsPerRequest)} µs a request.${disk}`
  )
}

function ceilingText({ name, bytesPerSecond, requestsPerSecond, cpuSecondsPerGB, cpuMicrosecondsPerRequest, latency }) {
  const rates = `${digits(bytesPerSecond / 1e6)} MB/s, ${digits(requestsPerSecond)} requests/s, p50 ${digits(latency.p50Ns / 1e6)} ms`
  const own = `${digits(cpuSecondsPerGB)} CPU-s/GB or ${digits(cpuMicrosecondsPerRequest)} µs a request`
  return `The load generator by itself, before a broker that does nothing (${name}): ${rates}, for ${own} of its own.`
}

function variantLines({ ours, theirs }, { variant, shapes, pairs, best, measures }) {
  const voids = pairs.filter((pair) => pair.isVoid).length
  const noisy = pairs.filter((pair) => pair.ours.isNoisy || pair.theirs.isNoisy).length
  const samples = pairs.flatMap((pair) => [pair.ours, pair.theirs])
  const syncs = samples.map(({ syncUs }) => syncUs)
  const stolen = Math.max(...samples.map((sample) => sample.stolen ?? 0))
  const facts = [
    `${pairs.length - voids} ${pairs.length - voids === 1 ? 'pair' : 'pairs'}${runsText(pairs)}`,
    voids > 0 ? `${voids} void, in which the peer did not come near its best of ${digits(best)}` : '',
    stolen > 0 ? `the machine's host took up to ${digits(100 * stolen)} % of the CPU time` : '',
    noisy > 0 ? `in ${noisy} other work took CPU` : '',
    `4 KiB sync before the runs ${digits(median(syncs))} µs [${digits(Math.min(...syncs))}–${digits(Math.max(...syncs))}]`,
    shapes.ours === undefined ? '' : `load ${shapeText(shapes.ours)}`,
    shapes.theirs === undefined || shapeText(shapes.theirs) === shapeText(shapes.ours)
      ? ''
      : `and ${shapeText(shapes.theirs)} for the peer`,
  ]
  return [
    `## ${variant}`,
    '',
    `${facts.filter((fact) => fact !== '').join('; ')}.`,
    '',
    `| | ${ours.title} | ${theirs.title} | times better | another run | last run | target |`,
    '|---|---|---|---|---|---|---|',
    ...measures.map(measureLine),
    '',
  ]
}

function runsText(pairs) {
  const runs = new Set(pairs.map(({ run }) => run)).size
  return runs === 1 ? '' : ` of ${runs} runs`
}

function measureLine({ title, unit, ours, theirs, ratio, expected, repeat, target, isMet }) {
  const wanted = [
    target?.ratio === undefined ? '' : `≥ ${target.ratio}×`,
    target?.least === undefined ? '' : `≥ ${target.least}`,
    target?.most === undefined ? '' : `≤ ${target.most}`,
    isMet === null ? '' : isMet ? '**met**' : '**missed**',
  ]
  const cells = [
    unit === '' ? title : `${title}, ${unit}`,
    spreadText(ours),
    spreadText(theirs),
    spreadText(ratio),
    expected === null ? '' : isTelling(expected) ? rangeText(expected) : 'unsettled',
    repeat === null ? '' : `${digits(repeat.ratio)} ${repeat.isWithin ? 'within' : '**outside**'}`,
    wanted.filter((text) => text !== '').join(' '),
  ]
  return `| ${cells.join(' | ')} |`
}

function shapeText(shape) {
  return shape === undefined
    ? ''
    : Object.entries(shape)
        .map(([key, value]) => `${value} ${key}`)
        .join(' × ')
}

function settingsText(settings) {
  return Object.entries(settings)
    .map(([key, value]) => `${key}=${value}`)
    .join(' ')
}

/** Of all that is in the folder, the measures that have a target (all, where none has one); each row with the machine and commit it is of. */
function summaryOf(folder) {
  const results = readdirSync(folder)
    .filter((name) => /^row-\d+.*\.json$/.test(name))
    .sort()
    .map((name) => ({ name: name.replace('.json', ''), ...JSON.parse(readFileSync(join(folder, name), 'utf8')) }))
  const all = results.flatMap(({ variants }) => variants.flatMap(({ measures }) => measures))
  const repeats = all.map(({ repeat }) => repeat).filter((repeat) => repeat !== null)
  const lines = [
    '# Results',
    '',
    'The latest of each row, written by `npm run bench:compare`; how and by which rules: [README.md](README.md). Median',
    '[least–greatest]; times better: pair by pair. Another run: where its ratio is to be expected, nineteen times of twenty;',
    'unsettled if the pairs differ too much to say. Last run: its ratio, and whether it was where the runs before had it',
    'expected. Rows may be of different days: each names the last commit and date.',
    '',
    `**Repeats**: of ${repeats.length} ratios that were measured again, ${repeats.filter(({ isWithin }) => isWithin).length} were where they were expected.`,
    '',
    '| row | what | peer | measure | millrace | peer | times better | another run | last run | target | pairs | commit, date |',
    '|---|---|---|---|---|---|---|---|---|---|---|---|',
  ]
  for (const result of results) for (const variant of result.variants) lines.push(...summaryLines(result, variant))
  lines.push('', '## Machines and settings', '')
  for (const { name, machine, ours, theirs } of results) {
    const where = `${machine.cpu}, ${machine.memoryGb} GB, ${machine.kernel}, Node ${machine.node}, ${machine.fileSystem}`
    lines.push(`- [${name}](results/${name}.md) ([plot](results/${name}.svg)): ${where}`)
    lines.push(`  - ${ours.title}: \`${settingsText(ours.settings)}\``)
    lines.push(`  - ${theirs.title}: \`${settingsText(theirs.settings)}\``)
  }
  return `${lines.join('\n')}\n`
}

function summaryLines({ name, row, machine, ...sides }, { variant, pairs, measures }) {
  const count = `${pairs.filter((pair) => !pair.isVoid).length}${runsText(pairs)}`
  const when = [machine.commit, machine.date].map((each) => each.split('; ').at(-1)).join(', ')
  return measures
    .filter(({ target }) => target !== null || measures.every((each) => each.target === null))
    .map((measure) => {
      const [, ours, peers, ratio, expected, last, target] = measureLine(measure).slice(2, -2).split(' | ')
      const what = `[${row.title}](results/${name}.md), ${variant}`
      const cells = [row.number, what, besideText(sides), `${measure.title} ${measure.unit}`]
      return `| ${[...cells, ours, peers, ratio, expected, last, target, count, when].join(' | ')} |`
    })
}

function besideText({ ours, theirs }) {
  const peer = `${theirs.title} ${theirs.chosen}`
  return ours.chosen === theirs.chosen ? peer : `${peer}, beside ${ours.chosen}`
}
