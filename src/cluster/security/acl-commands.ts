// The `millrace acl` commands that the audit log suggests. Pure.
//
// Clients choose the names, and operators paste the commands into a shell, so every value is quoted.
import { shellWord } from '../../base/lib/shell-word.ts'
import { type Acl, type Operation, operationName, PatternType, ResourceType } from '../../base/model/acl.ts'

const RESOURCE_OPTIONS: Readonly<Record<number, string>> = {
  [ResourceType.Topic]: '--topic',
  [ResourceType.Group]: '--group',
  [ResourceType.TransactionalId]: '--transactional-id',
  [ResourceType.DelegationToken]: '--delegation-token',
  [ResourceType.User]: '--user-principal',
}
/**
 * A value must survive a log's escapes and a terminal. `*` would allow every resource, and not just the one of that
 * name.
 */
const PASTEABLE = /^(?!\*$|User:\*$)[^\p{C}\\"]{1,255}$/u

/** Returns null if a name cannot stand in a command. */
export function commandToAllow(
  principal: string,
  operation: Operation,
  type: ResourceType,
  name: string,
): string | null {
  if (!PASTEABLE.test(principal) || !PASTEABLE.test(name)) return null
  return `millrace acl add ${option('--principal', principal)} --operation ${operationName(operation)} ${resource(type, name)}`
}

export function commandToRemove({ principal, host, operation, resourceType, resourceName, patternType }: Acl): string {
  const who = `${option('--principal', principal)} ${option('--host', host)}`
  const pattern = `${resource(resourceType, resourceName)}${patternType === PatternType.Prefixed ? ' --prefixed' : ''}`
  return `millrace acl remove --deny ${who} --operation ${operationName(operation)} ${pattern}`
}

function resource(type: number, name: string): string {
  return type === ResourceType.Cluster ? '--cluster' : option(RESOURCE_OPTIONS[type]!, name)
}

function option(name: string, value: string): string {
  return `${name}${value.startsWith('-') ? '=' : ' '}${shellWord(value)}`
}
