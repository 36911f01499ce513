// Looks security settings up as Kafka does: with the prefix of a mechanism, then with that of a listener, then without
// one.
//
// A setting is validated when it is looked up, so one that nothing needs stops nothing.
import { DEFINITIONS, type Values } from '../definitions.ts'
import type { Environment } from '../environment.ts'
import { quote, withoutListener } from '../given.ts'
import type { Given } from '../values.ts'
import { parseValue } from '../values.ts'
import { isSecurityKey, type SecurityKey } from './definitions.ts'

export class Scope {
  /** The most specific one comes first, and the last one is empty. */
  readonly prefixes: readonly string[]
  readonly environment: Environment
  /** All scopes of one set of settings share these three. */
  readonly problems: Set<string>
  readonly warnings: Set<string>
  readonly used: Set<string>
  readonly #given: ReadonlyMap<string, Given>

  static of(given: ReadonlyMap<string, Given>, environment: Environment): Scope {
    return new Scope(given, { prefixes: [''], environment, problems: new Set(), warnings: new Set(), used: new Set() })
  }

  private constructor(
    given: ReadonlyMap<string, Given>,
    parts: Pick<Scope, 'prefixes' | 'environment' | 'problems' | 'warnings' | 'used'>,
  ) {
    this.#given = given
    this.prefixes = parts.prefixes
    this.environment = parts.environment
    this.problems = parts.problems
    this.warnings = parts.warnings
    this.used = parts.used
  }

  ofListener(name: string): Scope {
    return this.#within(listenerPrefix(name))
  }

  ofMechanism(name: string): Scope {
    return this.#within(`${this.prefixes[0]}${name.toLowerCase()}.`)
  }

  /** Returns a scope that looks only at the most specific prefix. */
  innermost(): Scope {
    return new Scope(this.#given, { ...this, prefixes: this.prefixes.slice(0, 1) })
  }

  /** Returns a scope that keeps its problems to itself. */
  tentative(): Scope {
    return new Scope(this.#given, { ...this, problems: new Set() })
  }

  /**
   * Returns the value, or the default if there is none or it is invalid. An empty text counts as null where that is the
   * default.
   */
  get<Key extends SecurityKey>(key: Key): Values[Key] {
    const facts = DEFINITIONS.get(key)!
    const entry = this.#entry(key)
    if (entry !== undefined) this.used.add(entry.key)
    if (entry?.unresolved !== undefined) this.problem(key, entry.unresolved)
    for (const text of [entry?.text.trim(), facts.default]) {
      if (text === undefined || text === null || (text === '' && facts.default === null)) continue
      const parsed = parseValue(text, facts)
      if ('value' in parsed) return parsed.value as Values[Key]
      this.problem(key, parsed.problem)
    }
    return null as Values[Key]
  }

  /** Returns the key with the prefix under which it is written. */
  nameOf(key: SecurityKey): string {
    return this.#entry(key)?.key ?? key
  }

  /** Says how specific the prefix of a setting is. The lowest number wins. */
  rankOf(key: SecurityKey): number {
    return this.prefixes.findIndex((prefix) => this.#given.has(prefix + key))
  }

  /**
   * Kafka ignores a prefix that is not in lower case, which would leave the listener without the protection that it
   * names.
   */
  requireLowerCasePrefix(): void {
    const prefix = this.prefixes[0]!
    for (const entry of this.#given.values()) {
      const isMiswritten = entry.key.toLowerCase().startsWith(prefix) && !entry.key.startsWith(prefix)
      if (isMiswritten && isSecurityKey(withoutListener(entry.key.toLowerCase()))) {
        this.problems.add(`${quote(entry)} would be ignored: write its prefix in lower case, as ${prefix}`)
      }
    }
  }

  /** `reason` follows "key=value (source)" in the message. */
  problem(key: SecurityKey, reason: string): void {
    const entry = this.#entry(key) ?? { key, text: DEFINITIONS.get(key)!.default ?? '', source: 'default' }
    this.problems.add(`${quote(entry)} ${reason}`)
  }

  #entry(key: SecurityKey): Given | undefined {
    return this.prefixes.map((prefix) => this.#given.get(prefix + key)).find((entry) => entry !== undefined)
  }

  #within(prefix: string): Scope {
    return new Scope(this.#given, { ...this, prefixes: [prefix, ...this.prefixes] })
  }
}

export function listenerPrefix(name: string): string {
  return `listener.name.${name.toLowerCase()}.`
}
