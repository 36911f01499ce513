// Validates the parameters of a request, from its query string or its body. Every value is bounded. Pure.
import { isTooDeep } from './page/json-text.ts'

/** A parameter is invalid. The response has status 400. */
export class BadRequest extends Error {
  override name = 'BadRequest'
}

const TEXT_MAX = 1024
const ROWS_MAX = 200

export interface Part {
  readonly offset: number
  readonly limit: number
}

export class Query {
  readonly #values: URLSearchParams

  constructor(values: URLSearchParams) {
    this.#values = values
  }

  /** Returns an empty string if the parameter is absent. */
  text(name: string, lengthMax = TEXT_MAX): string {
    const text = this.#values.get(name) ?? ''
    if (text.length > lengthMax) throw new BadRequest(`${name} is longer than ${lengthMax} characters`)
    return text
  }

  required(name: string): string {
    const text = this.text(name)
    if (text === '') throw new BadRequest(`${name} is missing`)
    return text
  }

  choice<Name extends string>(name: string, names: readonly Name[]): Name {
    const text = this.text(name)
    const chosen = names.find((each) => each === text) ?? (text === '' ? names[0] : undefined)
    if (chosen === undefined) throw new BadRequest(`${name} is not one of ${names.join(', ')}`)
    return chosen
  }

  /** Returns null if the parameter is absent. */
  count(name: string): number | null {
    const text = this.text(name)
    if (text === '') return null
    if (!/^\d{1,16}$/.test(text) || !Number.isSafeInteger(Number(text))) throw new BadRequest(`${name} is not a number`)
    return Number(text)
  }

  part(limit = ROWS_MAX): Part {
    return { offset: this.count('offset') ?? 0, limit: Math.min(this.count('limit') ?? limit, limit) }
  }
}

/** The JSON object in the body of a POST request. */
export class Body {
  readonly #values: Readonly<Record<string, unknown>>

  constructor(text: string) {
    if (isTooDeep(text)) throw new BadRequest('the body is nested too deeply')
    let values: unknown
    try {
      values = JSON.parse(text)
    } catch {
      throw new BadRequest('the body is not valid JSON')
    }
    if (typeof values !== 'object' || values === null || Array.isArray(values)) {
      throw new BadRequest('the body is not a JSON object')
    }
    this.#values = values as Record<string, unknown>
  }

  text(name: string): string {
    const value = this.#get(name)
    if (typeof value !== 'string' || value === '') throw new BadRequest(`${name} is missing`)
    return value
  }

  /** Returns no objects if the field is absent or null. */
  list(name: string): Body[] {
    const value = this.#get(name) ?? []
    const isObject = (each: unknown) => typeof each === 'object' && each !== null && !Array.isArray(each)
    if (!Array.isArray(value) || !value.every(isObject)) throw new BadRequest(`${name} is not a list of objects`)
    return value.map((each) => new Body(JSON.stringify(each)))
  }

  /** Returns null if the field is absent or null. */
  textOrNull(name: string): string | null {
    const value = this.#get(name) ?? null
    if (value !== null && typeof value !== 'string') throw new BadRequest(`${name} is not a string`)
    return value
  }

  /** The field is `yes` or `no`, which is the default. */
  isSet(name: string): boolean {
    const value = this.#get(name) ?? 'no'
    if (value !== 'yes' && value !== 'no') throw new BadRequest(`${name} is not one of no, yes`)
    return value === 'yes'
  }

  /** Returns null if the field is absent or null. */
  count(name: string): number | null {
    const value = this.#get(name) ?? null
    if (value !== null && !(Number.isSafeInteger(value) && (value as number) >= 0)) {
      throw new BadRequest(`${name} is not a non-negative integer`)
    }
    return value as number | null
  }

  /** Says whether the field is there in any spelling, with a value that is no refusal. */
  asksFor(name: string): boolean {
    const isOff = (value: unknown) => value === null || value === false || value === 'no'
    return Object.entries(this.#values).some(([given, value]) => isSpellingOf(given, name) && !isOff(value))
  }

  /** Unknown fields are ignored, but the default of a misspelt one could make a change that was not meant. */
  #get(name: string): unknown {
    if (Object.hasOwn(this.#values, name)) return this.#values[name]
    const misspelt = Object.keys(this.#values).find((given) => isSpellingOf(given, name))
    if (misspelt !== undefined) throw new BadRequest(`${misspelt.slice(0, TEXT_MAX)} is not a field: write ${name}`)
    return undefined
  }
}

export function isSpellingOf(given: string, name: string): boolean {
  return given.replace(/[-_. ]/g, '').toLowerCase() === name.toLowerCase()
}
