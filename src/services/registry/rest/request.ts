// Reads the parameters and the body of a request. Pure.
import { isDeeperThan } from '../../../base/model/json-depth.ts'
import { invalid, SCHEMA_TYPES } from '../format/schema.ts'
import type { Offer } from '../state/candidate.ts'
import { ANY_CONTEXT, contextNamed, qualified } from '../state/contexts.ts'
import { Code, refuse } from '../state/errors.ts'
import { extraOf } from '../state/extras.ts'
import { LATEST } from '../state/lookups.ts'
import { isReference } from '../state/records.ts'
import { type Config, isCount } from '../state/state.ts'

const BODY_DEPTH_MAX = 32
const REFERENCES_MAX = 1000

export class Request {
  readonly query: URLSearchParams
  /** The parts of the path that the route names. */
  readonly #parts: Readonly<Record<string, string | undefined>>
  readonly #body: string

  constructor(parts: Readonly<Record<string, string | undefined>>, query: string, body: string) {
    this.#parts = parts
    this.query = new URLSearchParams(query)
    this.#body = body
  }

  /** Returns null if the path lacks this optional part. */
  part(name: string): string | null {
    const text = this.#parts[name]
    try {
      return text === undefined ? null : decodeURIComponent(text)
    } catch {
      return refuse(Code.BadRequest, `The ${name} in the path has an invalid escape.`)
    }
  }

  /** A client chooses a context for all its requests by a URL that ends with `/contexts/NAME`. */
  get context(): string {
    return contextNamed(this.part('context') ?? '')
  }

  /** Without a subject in the path it is only the context. */
  get subject(): string {
    return qualified(this.part('subject') ?? '', this.context)
  }

  /** Returns a parameter that has a subject or its beginning, in the request's context. */
  subjectIn(name: string, fallback = ''): string {
    const text = this.query.get(name) ?? fallback
    if (!text.startsWith(ANY_CONTEXT)) return qualified(text, this.context)
    return this.part('context') === null ? text : this.context + text.slice(ANY_CONTEXT.length)
  }

  get version(): number {
    const text = this.part('version')!.trim()
    if (/^(latest|-1)$/i.test(text)) return LATEST
    if (/^\d+$/.test(text) && isCount(+text) && +text > 0) return +text
    return refuse(
      Code.BadVersion,
      `The specified version '${text}' is not a valid version id: use 1 to 2^31-1, or "latest".`,
    )
  }

  flag(name: string): boolean {
    return this.query.get(name)?.toLowerCase() === 'true'
  }

  /** Applies `offset` and `limit`. */
  page<Item>(items: readonly Item[]): Item[] {
    const numberOf = (name: string) => {
      const text = this.query.get(name) || '-1'
      return /^-?\d+$/.test(text) ? Number(text) : refuse(Code.BadRequest, `The ${name} is not a number.`)
    }
    const offset = Math.max(0, numberOf('offset'))
    const limit = numberOf('limit')
    return items.slice(offset, limit <= 0 ? undefined : offset + limit)
  }

  /** Members that are null are left out. */
  body(): Config {
    if (isDeeperThan(this.#body, BODY_DEPTH_MAX)) refuse(Code.BadRequest, 'The body is nested too deeply.')
    let body: unknown
    try {
      body = JSON.parse(this.#body.replace(/^\ufeff/, ''), (_, value) => value ?? undefined)
    } catch (error) {
      refuse(Code.BadRequest, `The body is not JSON: ${(error as Error).message}`)
    }
    return typeof body === 'object' ? (body as Config) : refuse(Code.BadRequest, 'The body is not a JSON object.')
  }

  offer(subject: string): Offer {
    const {
      schema = '',
      schemaType: type = 'AVRO',
      references = [],
      metadata,
      ruleSet,
      id,
      version,
      ...rest
    } = this.body()
    if (typeof schema !== 'string' || (schema.trim() === '' && !metadata && !ruleSet))
      invalid('the body needs its text as the string "schema"')
    // Ignoring a tag would leave its field unencrypted.
    for (const name of ['schemaTagsToAdd', 'schemaTagsToRemove'])
      if (Object.keys(rest[name] ?? []).length > 0)
        refuse(Code.Unsupported, `${name} is not supported: write the tags into the schema.`)
    const schemaType =
      SCHEMA_TYPES.find((each) => each === (type || 'AVRO')) ??
      invalid(`"schemaType" is none of ${SCHEMA_TYPES.join(', ')}`)
    if (!Array.isArray(references) || references.length > REFERENCES_MAX || ![...references].every(isReference))
      invalid(`"references" must be a list of at most ${REFERENCES_MAX}, each with a name, a subject and a version`)
    return {
      subject,
      normalize: this.flag('normalize'),
      schema,
      schemaType,
      references,
      metadata: extraOf(metadata, 'metadata'),
      ruleSet: extraOf(ruleSet, 'ruleSet'),
      id: chosen(id, 'id'),
      version: chosen(version, 'version'),
      propagatesTags: rest.propagateSchemaTags === true,
    }
  }
}

/** Clients send 0 or -1 for none. */
function chosen(value: unknown, name: string): number | undefined {
  if (value === undefined || value === 0 || value === -1) return undefined
  return isCount(value) ? value : invalid(`"${name}" is not a positive 32-bit integer`)
}
