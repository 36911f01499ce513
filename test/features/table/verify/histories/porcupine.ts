// Puts a history into the terms of the model in ../porcupine, and has Porcupine judge it.
//
// The topic's records tell the model at which offsets a write in doubt could be, and which record of its key each write
// follows. That only narrows the search: an order that needs other offsets would contradict the topic.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { groupBy } from '../../../../../src/base/lib/group-by.ts'
import { cached, install, versionOf } from '../../../../kit/cache.ts'
import { runToEnd } from '../../../../kit/run.ts'
import { couldWrite, type Operation, type StoredRecord } from './operations.ts'

export type Verdict = 'Ok' | 'Illegal' | 'Unknown'

const SOURCES = fileURLToPath(new URL('../porcupine', import.meta.url))
/** The model has the same two numbers. */
const NONE = -1
const ANY_OFFSET = -2
const TIMEOUT_SECONDS = 500

/** Builds the program once, and returns its path. */
export function installPorcupine(): string {
  const version = versionOf(['go.mod', 'main.go', 'model.go'].map((file) => join(SOURCES, file)))
  const build = (empty: string) => void install(['go', 'build', '-buildvcs=false', '-o', empty, '.'], { cwd: SOURCES })
  return join(cached(`porcupine-${version}`, build), 'porcupine')
}

/** Resolves to the verdict on each key. The program's input is written to `path`. */
export async function verdictsOn(
  history: readonly Operation[],
  records: readonly StoredRecord[],
  path: string,
): Promise<Record<string, Verdict>> {
  const recordsByKey = groupBy(records, ({ key }) => key)
  const byKey = Array.from(
    groupBy(history, ({ key }) => key),
    ([key, operations]) => [key, modelOperationsOf(operations, recordsByKey.get(key) ?? [])],
  )
  writeFileSync(path, JSON.stringify(Object.fromEntries(byKey)))
  return JSON.parse(await runToEnd([installPorcupine(), path], { timeoutSeconds: TIMEOUT_SECONDS }))
}

/** A call that has failed is left out. If it had an effect after all, no operation explains its record. */
function modelOperationsOf(operations: readonly Operation[], records: readonly StoredRecord[]): object[] {
  const firstNs = operations.reduce((least, { callNs }) => Math.min(least, callNs), Number.POSITIVE_INFINITY)
  const endNs = operations.reduce((most, { returnNs }) => Math.max(most, returnNs), 0) - firstNs + 1
  const acknowledged = new Set(operations.map((each) => each.outcome === 'stored' && each.offset))
  const unclaimed = records.filter(({ offset }) => !acknowledged.has(offset))
  const placeAt = (offset: number) => ({
    offset,
    follows: records.findLast((record) => record.offset < offset)?.offset ?? NONE,
  })

  const translated = operations.flatMap((operation): object[] => {
    const { client, outcome, value, id, lastOffset = ANY_OFFSET } = operation
    const times = { callNs: operation.callNs - firstNs, returnNs: operation.returnNs - firstNs }
    const common = { ...times, client, outcome, value, id, expects: lastOffset ?? NONE }
    switch (operation.outcome) {
      case 'read':
        return [{ ...common, value: operation.row?.value, offset: operation.row?.offset ?? NONE }]
      case 'stored':
        return [{ ...common, places: [placeAt(operation.offset)] }]
      case 'duplicate':
        return [{ ...common, offset: operation.offset }]
      case 'conflict':
        return [common]
      case 'in-doubt': {
        const places = unclaimed.filter((record) => couldWrite(operation, record)).map(({ offset }) => placeAt(offset))
        return places.length === 0 ? [] : [{ ...common, places, returnNs: endNs + 1 }]
      }
      default:
        return []
    }
  })
  return [...translated, { outcome: 'end', callNs: endNs, returnNs: endNs, offset: records.at(-1)?.offset ?? NONE }]
}
