// Chooses the branch of a union for a value: the first that holds it exactly and as its own kind, and otherwise the one
// that strains it least. Pure.
import { Mismatch, mustBe, type Write } from '../codec/mismatch.ts'
import type { Output } from '../codec/output.ts'
import { isAbsent, plainOf } from '../codec/plain.ts'
import { isObject, type JsonObject } from '../format/json.ts'
import { step } from '../format/steps.ts'
import { wantedBy } from './logical.ts'
import { hasPlainValues, type Type, type Union } from './types.ts'

/** The writers add these to `Output.strain`. One rounded number outweighs all the other strain of a record. */
export const Strain = { OtherKind: 1, TextAsTime: 2, Rounded: 2 ** 20 } as const

interface Branch {
  readonly index: number
  readonly write: Write
}

interface Written {
  readonly bytes: Uint8Array
  readonly strain: number
}

export function unionWriter(union: Union, writerOf: (branch: Type) => Write, takesWrapped: boolean): Write {
  const types = union.branches
  const branches = types.map((type, index): Branch => ({ index, write: writerOf(type) }))
  const nullIndex = types.findIndex(({ kind }) => kind === 'null')
  const isOptional = hasPlainValues(union)
  const byName = new Map(types.map((type, i) => ['name' in type ? type.name : type.kind, branches[i]!]))
  // A fixed may be a duration, which is an object.
  const forObjects = branches.filter(({ index }) => ['record', 'map', 'fixed'].includes(types[index]!.kind))
  const forOthers = branches.filter(({ index }) => !['record', 'map', 'null'].includes(types[index]!.kind))

  /** A mismatch inside a branch says more than the list of the branches. */
  const mismatchOf = (value: unknown, found: Mismatch | null) => found ?? mustBe(() => wantedBy(union, true), value)

  return (value, output) => {
    if (value === null) return nullIndex < 0 ? mismatchOf(value, null) : void output.zigzag(nullIndex)
    if (!isObject(value)) {
      const mismatch = writeBest(forOthers, value, output)
      return mismatch === undefined ? undefined : mismatchOf(value, mismatch?.path ? mismatch : null)
    }
    // An optional value is plain, also if it looks like a wrapper.
    const ofPlain = isOptional ? writeBest(forObjects, value, output) : null
    if (ofPlain === undefined) return undefined
    const name = takesWrapped ? onlyKeyOf(value) : null
    const named = name === null ? undefined : byName.get(name)
    const ofNamed = named === undefined ? null : tryBranch(named, plainOf(value[name!]), output)
    if (ofNamed === undefined) return undefined
    const mismatch = isOptional ? ofPlain : writeBestOnce(forObjects, value, output)
    return mismatch === undefined ? undefined : mismatchOf(value, ofNamed ?? mismatch)
  }
}

/** Leaves the output as it was if the branch does not take the value. */
function tryBranch({ index, write }: Branch, value: unknown, output: Output): Mismatch | undefined {
  const { length, depth, strain } = output
  output.zigzag(index)
  const mismatch = write(value, output)
  if (mismatch === undefined) return undefined
  step((output.length - length) >> 4)
  output.length = length
  output.depth = depth
  output.strain = strain
  return mismatch
}

/** Works like `writeBest`, and does not repeat its work when a union around this one tries its next branch. */
function writeBestOnce(branches: readonly Branch[], value: object, output: Output): Mismatch | undefined | null {
  const results = branches.length < 2 ? null : output.retries.of(value)
  if (results === null) return writeBest(branches, value, output)
  const known = results.get(branches) as Written | Mismatch | undefined
  if (known instanceof Mismatch) return known.copy()
  if (known !== undefined) {
    step(known.bytes.length >> 4)
    output.strain += known.strain
    return void output.bytes(known.bytes)
  }
  const { length, strain } = output
  const mismatch = writeBest(branches, value, output)
  step((output.length - length) >> 4)
  results.set(branches, mismatch?.copy() ?? { bytes: output.copyFrom(length), strain: output.strain - strain })
  return mismatch
}

/** If no branch takes the value, it returns a mismatch, if possible of a part. Without branches it returns null. */
function writeBest(branches: readonly Branch[], value: unknown, output: Output): Mismatch | undefined | null {
  if (branches.length === 1) return tryBranch(branches[0]!, value, output)
  const { length, strain } = output
  let telling: Mismatch | null = null
  // Its bytes are kept, because writing it again would double the work with each level of unions.
  let best: Written | null = null
  for (const branch of branches) {
    const mismatch = tryBranch(branch, value, output)
    if (mismatch !== undefined) {
      if (telling === null || (telling.path === '' && mismatch.path !== '')) telling = mismatch
      continue
    }
    if (output.strain === strain) return undefined
    step((output.length - length) >> 4)
    if (best === null || output.strain < best.strain) best = { bytes: output.copyFrom(length), strain: output.strain }
    output.length = length
    output.strain = strain
  }
  if (best === null) return telling
  output.strain = best.strain
  return void output.bytes(best.bytes)
}

function onlyKeyOf(object: JsonObject): string | null {
  let only: string | null = null
  for (const key in object) {
    if (isAbsent(object[key])) continue
    if (only !== null) return null
    only = key
  }
  return only
}
