// Makes a function of its own for each record or message, because V8 is several times quicker with a property whose
// name stands in the code. Pure.
//
// Invariant: nothing of a schema enters the code but numbers, and names as string literals.
import { isObject, type JsonObject } from '../format/json.ts'
import { step } from '../format/steps.ts'
import type { Read } from './input.ts'
import { type Mismatch, mustBe, WELL_FORMED, type Write } from './mismatch.ts'
import type { Output } from './output.ts'
import { ownOf, plainOf } from './plain.ts'

const COMPILING_STEPS = 200
/** So many types of a schema are compiled before a value has them. V8 inlines the calls between those. */
const EAGER_TYPES = 64
/** It spares most calls of `plainOf`, and V8 knows the value's class where this stands. */
const MAY_NOT_BE_PLAIN = `typeof value === 'object'
  ? value !== null && (value.toJSON !== undefined || Object.getPrototypeOf(value) !== Object.prototype)
  : typeof value === 'function'`

/** Both are expressions of `value` and `output`. `write` gives what a `Write` returns. */
export interface Usual {
  readonly test: string
  readonly write: string
}

export interface WrittenField {
  readonly name: string
  /** The value may have the field under this name instead. */
  readonly alias?: string | undefined
  /** The field rules out others, so `checkKeys` sees each object that has it. */
  readonly isExclusive?: boolean
  readonly write: Write
  /** It does what `write` does, for the values that pass its test. */
  readonly usual?: Usual | undefined
  /** Without it, an absent field is not written. */
  readonly writeAbsent?: ((output: Output) => Mismatch | undefined) | undefined
}

/** Runs the source, which returns a function. It sees each of `parts` by its name. */
export function compiled<Made>(source: string, parts: Readonly<Record<string, unknown>>): Made {
  step(COMPILING_STEPS + (source.length >> 2))
  const constants = Object.keys(parts).map((name) => `const ${name} = parts.${name};`)
  return new Function('parts', `'use strict'; ${constants.join('')} ${source}`)(parts)
}

/** Returns the key of an object literal. Only a computed `__proto__` makes a property. */
function keyInCode(name: string): string {
  return name === '__proto__' ? '["__proto__"]' : JSON.stringify(name)
}

/** Returns parts for `compiled` whose names are the prefix and an index. */
export function numbered(prefix: string, parts: readonly unknown[]): Record<string, unknown> {
  return Object.fromEntries(parts.map((part, i) => [`${prefix}${i}`, part]))
}

/** The reader makes an object of these fields, which it reads in this order. */
export function objectReader(fields: readonly { readonly name: string; readonly read: Read }[], room: number): Read {
  const members = fields.map(({ name }, i) => `${keyInCode(name)}: read${i}(input)`)
  const readers = fields.map(({ read }) => read)
  return compiled(
    `return (input) => { input.enter(${room}); const object = { ${members.join()} }; input.depth--; return object }`,
    numbered('read', readers),
  )
}

/**
 * The writer writes an object's fields in this order. Most objects have only such keys, in the same order, and the
 * others must pass `checkKeys`.
 */
export function objectWriter(
  wanted: string,
  fields: readonly WrittenField[],
  checkKeys: (object: JsonObject) => Mismatch | undefined,
): Write {
  const members = fields.map(({ name, alias, usual, writeAbsent }, i) => {
    const orAlias = alias === undefined ? '' : `if (value === undefined) value = ${memberInCode(alias)}`
    return `value = ${memberInCode(name)}; ${orAlias}
      ${usual === undefined ? '' : `if (${usual.test}) mismatch = (${usual.write}); else`} {
        if (${MAY_NOT_BE_PLAIN}) value = plainOf(value)
        mismatch = value === undefined ? ${writeAbsent ? `absent${i}(output)` : 'undefined'} : write${i}(value, output)
      }
      if (mismatch !== undefined) return mismatch.within(${JSON.stringify(name)})`
  })
  const source = `return (object, output) => {
    if (object?.constructor !== Object && !isObject(object)) return mustBe(wanted, object)
    step(${1 + fields.length})
    let value, mismatch, next = 0
    for (const key in object) {
      while (next < names.length && names[next] !== key) next++
      if (next++ < names.length) continue
      mismatch = checkKeys(object)
      if (mismatch !== undefined) return mismatch
      break
    }
    output.enter()
    ${members.join('\n')}
    output.depth--
  }`
  const writers = fields.map(({ write }) => write)
  const ofAbsent = fields.map(({ writeAbsent }) => writeAbsent)
  const names = fields.filter(({ isExclusive }) => !isExclusive).map(({ name }) => name)
  const helpers = { names, wanted, checkKeys, isObject, mustBe, WELL_FORMED, step, plainOf, ownOf }
  return compiled(source, { ...helpers, ...numbered('write', writers), ...numbered('absent', ofAbsent) })
}

function memberInCode(name: string): string {
  return name in Object.prototype ? `ownOf(object, ${JSON.stringify(name)})` : `object[${JSON.stringify(name)}]`
}

/**
 * Keeps the reader or writer of each type. All but the first few are compiled when a value first has them, so a large
 * schema costs little beforehand, and a type may contain itself.
 */
export class ByType<Type, Made extends (one: never, other: never) => unknown> {
  readonly #compile: (type: Type) => Made
  readonly #made = new Map<Type, Made>()
  readonly #eager = new Set<Type>()

  constructor(compile: (type: Type) => Made) {
    this.#compile = compile
  }

  of(type: Type): Made {
    let made = this.#made.get(type)
    if (made === undefined && this.#eager.size < EAGER_TYPES && !this.#eager.has(type)) {
      this.#eager.add(type)
      return this.#made.getOrInsertComputed(type, this.#compile)
    }
    const deferred = (one: never, other: never) => {
      made ??= this.#made.getOrInsertComputed(type, this.#compile)
      return made(one, other)
    }
    return made ?? (deferred as Made)
  }
}
