// The result of a row, and the compact JSON in which it is kept for `--again`.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { NodeSettings } from '../../test/kit/settings.ts'
import type { Machine } from './machine.ts'
import type { Measures, Pair, Sample, Targets, Which } from './pairs.ts'
import type { Shape } from './peer.ts'
import type { Row } from './run.ts'

export interface VariantResult {
  variant: string
  shapes: { [which in Which]?: Shape | undefined }
  measures: Measures
  targets: Targets
  /** The peer's best pace. */
  best: number | null
  pairs: Pair[]
}

/** `chosen` is the name of a side's settings. */
export interface Result extends Record<Which, { name: string; title: string; chosen: string; settings: NodeSettings }> {
  row: Pick<Row, 'number' | 'name' | 'title' | 'floor' | 'floors' | 'ceiling'> & { durability: string }
  /** The name of the loop device's kind. It is missing for the machine's own disk. */
  disk?: string
  machine: Machine
  variants: VariantResult[]
}

export function resultName({ row, ours, theirs, disk }: Omit<Result, 'machine' | 'variants'>): string {
  const beside = ours.chosen === theirs.chosen ? '' : `-beside-${ours.chosen}`
  return `row-${`${row.number}`.padStart(2, '0')}-${row.name}-${theirs.name}-${theirs.chosen}${beside}${disk ? `-on-${disk}` : ''}`
}

export function readResult(folder: string, name: string): Result {
  return JSON.parse(readFileSync(join(folder, `${name}.json`), 'utf8'))
}

/** Leaves out histograms and the details of CPU time, and rounds to six digits. */
export function compactJson(result: Result): string {
  const compact = ({ values, syncUs, stolen, isNoisy }: Sample) => ({
    values,
    syncUs,
    stolen,
    ...(isNoisy && { isNoisy }),
  })
  const variants = result.variants.map((variant) => ({
    ...variant,
    pairs: variant.pairs.map((pair) => ({ ...pair, ours: compact(pair.ours), theirs: compact(pair.theirs) })),
  }))
  const round = (_: string, value: unknown) =>
    typeof value === 'number' && !Number.isInteger(value) ? Number(value.toPrecision(6)) : value
  return `${JSON.stringify({ ...result, variants }, round)}\n`
}
