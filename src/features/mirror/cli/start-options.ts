// Turns the flags of `millrace mirror start` into a link, which is the stored set of options of one mirror. start.ts
// calls it. This file is pure.
//
// `start` also changes the options of a mirror that exists. So a flag that is left out keeps its stored value, and has
// its default only in a new mirror.

import { type MirrorLink, NEW_LINK } from '../model/mirror.ts'
import type { MirrorOptions } from './operation.ts'

/** A link has no field for `--schemas`. That flag adds the registry's topic to the pattern, as its last alternative. */
export const SCHEMAS_SUFFIX = '|_schemas'

/** A link has this rate if there is no limit. On the command line that is 0. */
const NO_RATE_LIMIT = -1

/** The parser of the command line derives these names from the flags. commands.ts has the help of each. */
export interface StartOptions extends MirrorOptions {
  readonly groups?: string
  readonly schemas?: boolean
  readonly ignoreSchemas?: boolean
  /** Topics that were promoted and then deleted here are mirrored again. */
  readonly again?: boolean
  /** New mirror topics begin at this timestamp, in milliseconds. */
  readonly from?: number
  readonly bytesPerSecond?: number
  readonly replicationFactor?: number
  readonly skipDeleted?: boolean
}

/** Returns the next version of the link. `storedLink` is undefined for a new mirror. */
export function linkWithOptions(source: string, storedLink: MirrorLink | undefined, options: StartOptions): MirrorLink {
  const { ignoresSchemas: ignoredSchemasBefore, ...stored } = storedLink ?? NEW_LINK
  const bytesPerSecond = options.bytesPerSecond ?? stored.bytesPerSecond

  const link: MirrorLink = {
    ...stored,
    name: source,
    version: stored.version + 1,
    topics: topicPatternOf(stored.topics, options),
    groups: options.groups ?? stored.groups,
    hasAcls: options.acls ?? stored.hasAcls,
    fromMs: options.from ?? stored.fromMs,
    bytesPerSecond: bytesPerSecond === 0 ? NO_RATE_LIMIT : bytesPerSecond,
    replicationFactor: options.replicationFactor ?? stored.replicationFactor,
    skipsDeleted: options.skipDeleted ?? stored.skipsDeleted,
    isFollowing: true,
  }

  const ignoresSchemas = options.ignoreSchemas ?? ignoredSchemasBefore
  return ignoresSchemas ? { ...link, ignoresSchemas: true } : link
}

/** The stored pattern is taken apart, so that `--topics` and `--schemas` can each change without the other. */
function topicPatternOf(storedPattern: string, options: StartOptions): string {
  const hadSchemas = storedPattern.endsWith(SCHEMAS_SUFFIX)
  const storedTopics = hadSchemas ? storedPattern.slice(0, -SCHEMAS_SUFFIX.length) : storedPattern

  const topics = options.topics ?? storedTopics
  const hasSchemas = options.schemas ?? hadSchemas
  return hasSchemas ? `${topics}${SCHEMAS_SUFFIX}` : topics
}
