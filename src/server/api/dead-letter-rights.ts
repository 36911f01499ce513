// The broker writes dead letters with its own rights, so it does for the user who directs them only what that user
// could do. Pure.
import {
  DEAD_LETTERS_TOPIC,
  isSetterConfig,
  SETTER_CONFIGS,
  setterText,
} from '../../base/config/groups/dead-letter-topics.ts'
import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { SEALS_PER_CALL_MAX, type SealedLetter } from '../../base/model/private-calls.ts'
import { isSealOf } from '../../client/dead-letter-seals.ts'
import type { ApiError, ConfigChange, ConfigChanges } from '../../cluster/controller/commands.ts'
import { decoyKeyOf } from '../../cluster/metadata/decoy-key.ts'
import type { ImageView } from '../../cluster/metadata/image.ts'
import { allowAll } from '../../cluster/security/authorizer.ts'
import { type AuthorizationContext, hasClusterWide, isTopicAllowed, silently } from './permissions.ts'

/** Returns why the caller may not make these changes to a group's configs, or null. */
export function authorizeDeadLetters(changes: readonly ConfigChange[], context: AuthorizationContext): ApiError | null {
  const hidden = changes.find(({ name }) => isSetterConfig(name))
  // A restore names the old setter, or the letters would be written with the rights of whoever restores.
  if (hidden !== undefined && !hasClusterWide(context, Operation.Alter))
    return { code: ErrorCode.InvalidConfig, message: `Unknown group config name: ${hidden.name}` }
  const topic = changes.find(({ name, operation }) => name === DEAD_LETTERS_TOPIC && operation === 'set')?.value.trim()
  if (!topic || isTopicAllowed(context, Operation.Write, topic)) return null
  return {
    code: ErrorCode.TopicAuthorizationFailed,
    message: `${DEAD_LETTERS_TOPIC} needs the right to write to that topic.`,
  }
}

/** Adds the changes that say who directs the group's dead letters from now on. */
export function withSetters(group: ConfigChanges, { authorizer, caller }: AuthorizationContext): ConfigChanges {
  const setters = group.changes.flatMap((change): ConfigChange[] => {
    const name = SETTER_CONFIGS.get(change.name)
    const operation = change.operation === 'delete' || authorizer === allowAll ? 'delete' : 'set'
    if (name === undefined || group.changes.some((each) => each.name === name)) return []
    return [{ name, operation, value: setterText(caller) }]
  })
  return { ...group, changes: [...group.changes, ...setters] }
}

/** Returns the right that the setter lacks for the letters of this source topic, as a sentence, or null. */
export function missingRight(
  setter: AuthorizationContext,
  source: string,
  target: string,
  copiesRecords: boolean,
): string | null {
  const needed = [
    [copiesRecords ? 'Read' : 'Describe', source],
    ['Write', target],
  ] as const
  const missing = needed.find(([operation, topic]) => !isTopicAllowed(silently(setter), Operation[operation], topic))
  return missing === undefined
    ? null
    : `${setter.caller.principal} has set the group's dead-letter configs, and lacks ${missing.join(' on ')}`
}

/** Returns for each letter whether a broker has written it. */
export function checkSeals(letters: readonly SealedLetter[], image: ImageView): boolean[] {
  if (letters.length > SEALS_PER_CALL_MAX) throw new Error(`a call may have ${SEALS_PER_CALL_MAX} letters`)
  const secret = decoyKeyOf(image)
  return letters.map(({ digest, seal }) => secret !== undefined && isSealOf(seal, digest, secret))
}
