// Defines how a feature joins the settings and the topic configs. features.ts lists those that do.
//
// The definitions of all settings import that list. So a feature's part of it imports no file that knows them all, and
// gets what it needs of those as arguments.

import type { TopicConfig } from './config-value.ts'
import type { KAFKA_KEYS } from './kafka-keys.ts'
import type { ConnectionSecurity } from './security/security-settings.ts'
import type { Given, KeyFacts } from './values.ts'

export interface ConfigFeature {
  /** The feature acts on these settings of Kafka. */
  readonly kafkaSettings?: Partial<Record<keyof typeof KAFKA_KEYS, { readonly documentation: string }>>
  /** These are the feature's own settings. One with `after` is listed behind the setting of that name. */
  readonly settings?: Record<string, KeyFacts & { readonly documentation: string; readonly after?: string }>
  /** Settings with such keys have no definitions, and may be credentials. Only `resolve` sees them. */
  readonly secretKeys?: RegExp
  /** Returns the members that the feature adds to the `Settings`. */
  resolve?(resolution: Resolution<never>): object
  readonly topicConfigs?: readonly TopicConfig[]
  /** Returns why these topic configs conflict, or null. Each is valid by itself. */
  validateTopicConfigs?(configs: ReadonlyMap<string, string | null>): string | null
}

export interface Resolution<Values> {
  readonly values: Values
  readonly report: {
    /** `reason` follows "key=value (source)" in the message. */
    problem(key: keyof Values, reason: string): void
    isGiven(key: keyof Values): boolean
  }
  readonly secrets: SecretSettings
  /** With these the settings can be read again later. The variables of the overrides are not resolved. */
  readonly origin: {
    readonly file: string | undefined
    readonly overrides: readonly Given[]
    readonly hasEnvironment: boolean
  }
}

export interface SecretSettings {
  /** These match the `secretKeys` of some feature. */
  readonly entries: readonly Given[]
  readonly problems: string[]
  readonly warnings: string[]
  /** Quotes a setting on one line, and hides secrets. */
  quote(entry: Given): string
  /** Resolves the security settings of a client, and throws if they are invalid. */
  securityOf(entries: readonly Given[], warn: (line: string) => void): ConnectionSecurity
}

/** This has the members that any of the features has in its `Member`, or that its `Member` returns. */
export type Joined<Features, Member extends keyof ConfigFeature> = (
  Features extends Record<Member, infer Part>
    ? (part: Part extends (resolution: never) => infer Result ? Result : Part) => void
    : never
) extends (all: infer All) => void
  ? All & Record<never, never>
  : never
