// The broker writes dead letters with its own rights, so it does for the user who directs them only what that user
// could do. Pure.
import {
  DEAD_LETTERS_TOPIC,
  isSetterConfig,
  SETTER_CONFIGS,
  setterText,
} from '../../base/config/groups/dead-letter-topics.ts'
import { GROUP_CONFIGS, type GroupConfigName } from '../../base/config/groups/group-configs.ts'
import { canonicalText } from '../../base/config/values.ts'
import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { SEALS_PER_CALL_MAX, type SealedLetter } from '../../base/model/private-calls.ts'
import { isSealOf } from '../../client/dead-letter-seals.ts'
import type { ApiError, ConfigChange, ConfigChanges } from '../../cluster/controller/commands.ts'
import { RESOURCE_GROUP } from '../../cluster/metadata/configs.ts'
import { decoyKeyOf } from '../../cluster/metadata/decoy-key.ts'
import type { ImageView } from '../../cluster/metadata/image.ts'
import { allowAll } from '../../cluster/security/authorizer.ts'
import { type AuthorizationContext, hasClusterWide, isTopicAllowed, silently } from './permissions.ts'

type Context = AuthorizationContext & { readonly image: ImageView }

/** Returns why the caller may not make these changes to a group's configs, or null. */
export function authorizeDeadLetters(group: ConfigChanges, isWhole: boolean, context: Context): ApiError | null {
  const changes = group.changes.filter((change) => !isWrittenBack(change, group, isWhole, context))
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
export function withSetters(group: ConfigChanges, isWhole: boolean, context: Context): ConfigChanges {
  const { authorizer, caller, image } = context
  const setters = group.changes.flatMap((change): ConfigChange[] => {
    const name = SETTER_CONFIGS.get(change.name)
    const operation = change.operation === 'delete' || authorizer === allowAll ? 'delete' : 'set'
    if (name === undefined || group.changes.some((each) => each.name === name)) return []
    if (!isWrittenBack(change, group, isWhole, context)) return [{ name, operation, value: setterText(caller) }]
    const present = image.configs.of(RESOURCE_GROUP, group.name)?.get(name)
    return present === undefined ? [] : [{ name, operation: 'set', value: present }]
  })
  return { ...group, changes: [...group.changes, ...setters] }
}

/**
 * A tool that writes a group's configs back must not lend the dead letters its own rights. A user takes them over with
 * an incremental request that names nothing but their configs.
 */
function isWrittenBack(change: ConfigChange, group: ConfigChanges, isWhole: boolean, { image }: Context): boolean {
  if (change.operation !== 'set' || !SETTER_CONFIGS.has(change.name)) return false
  if (!isWhole && group.changes.every(({ name }) => SETTER_CONFIGS.has(name))) return false
  const present = image.configs.of(RESOURCE_GROUP, group.name)?.get(change.name)
  if (present === undefined) return false
  const { type } = GROUP_CONFIGS.get(change.name as GroupConfigName)!
  return canonicalText(present, type) === canonicalText(change.value, type)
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
