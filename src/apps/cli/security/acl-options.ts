// The options of `millrace acl`, and the ACLs that they name.
import { type Command, InvalidArgumentError } from 'commander'
import {
  type Acl,
  CLUSTER_NAME,
  nameIn,
  Operation,
  PatternType,
  Permission,
  ResourceType,
  WILDCARD,
} from '../../../base/model/acl.ts'
import { flawOfAcl, OPERATIONS } from '../../../client/admin/acls.ts'
import { collect } from '../arguments.ts'
import { InputError } from '../terminal.ts'

const { Read, Write, Create, Describe } = Operation
const { Topic, Group, Cluster, TransactionalId, DelegationToken, User } = ResourceType

type OperationsByType = Readonly<Record<number, readonly number[]>>

/** The roles are those of `kafka-acls.sh`. */
const PRODUCER: OperationsByType = { [Topic]: [Write, Describe, Create], [TransactionalId]: [Write, Describe] }
const CONSUMER: OperationsByType = { [Topic]: [Read, Describe], [Group]: [Read] }

export interface ResourceOptions {
  readonly topic?: readonly string[] | undefined
  readonly group?: readonly string[] | undefined
  readonly transactionalId?: readonly string[] | undefined
  readonly cluster?: boolean
  readonly delegationToken?: readonly string[] | undefined
  readonly userPrincipal?: readonly string[] | undefined
}

export interface AclOptions extends ResourceOptions {
  readonly principal: readonly string[]
  readonly host?: readonly string[] | undefined
  readonly operation?: readonly number[]
  readonly producer?: boolean
  readonly consumer?: boolean
  readonly prefixed?: boolean
  readonly deny?: boolean
}

export type Resource = Pick<Acl, 'resourceType' | 'resourceName'>

export function withResources(command: Command): Command {
  return command
    .option('-t, --topic <name>', "a topic, or '*' for all; may be repeated, like the other resources", collect)
    .option('-g, --group <id>', 'a consumer group', collect)
    .option('--transactional-id <id>', 'a transactional id', collect)
    .option('--cluster', 'the cluster')
    .option('--delegation-token <id>', 'a delegation token', collect)
    .option('--user-principal <User:name>', 'the owner of delegation tokens', collect)
}

export function withAcls(command: Command): Command {
  command
    .requiredOption(
      '-p, --principal <User:name>',
      "whom the ACL is for, or 'User:*' for all; may be repeated",
      collectPrincipal,
    )
    .option('-o, --operation <name,...>', `${Object.keys(OPERATIONS).join(', ')}; may be repeated`, collectOperations)
    .option('--producer', 'Write, Describe and Create on topics; Write and Describe on transactional ids')
    .option('--consumer', 'Read and Describe on topics; Read on groups')
  return withResources(command)
    .option('--prefixed', 'the names of the resources are prefixes')
    .option(
      '--host <address>',
      "the client's IP address, or a range such as 10.0.0.0/8 (default: '*'); may be repeated",
      collect,
    )
    .option('--deny', 'the ACL denies, which overrides every ACL that allows')
}

export function collectPrincipal(text: string, earlier: readonly string[] = []): string[] {
  if (!text.includes(':')) throw new InvalidArgumentError(`A principal has a type: User:${text}.`)
  return [...earlier, text]
}

export function collectOperations(text: string, earlier: readonly number[] = []): number[] {
  const operationOf = (given: string) => {
    const name = Object.keys(OPERATIONS).find(
      (each) => each.toLowerCase() === given.trim().replaceAll('_', '').toLowerCase(),
    )
    if (name === undefined) throw new InvalidArgumentError(`The operations are ${Object.keys(OPERATIONS).join(', ')}.`)
    return OPERATIONS[name]!
  }
  return [...earlier, ...text.split(',').map(operationOf)]
}

export function resourcesOf(options: ResourceOptions): Resource[] {
  const named = (resourceType: number, names: readonly string[] = []) =>
    [...new Set(names)].map((resourceName) => ({ resourceType, resourceName }))
  return [
    ...named(Topic, options.topic),
    ...named(Group, options.group),
    ...named(Cluster, options.cluster ? [CLUSTER_NAME] : []),
    ...named(TransactionalId, options.transactionalId),
    ...named(DelegationToken, options.delegationToken),
    ...named(User, options.userPrincipal),
  ]
}

/**
 * Returns an ACL for each combination of resource, principal, host and operation. Throws an `InputError` if one of them
 * is missing.
 */
export function aclsOf(options: AclOptions): Acl[] {
  const { principal: principals, host: hosts = [WILDCARD], prefixed, deny, producer, consumer } = options
  const resources = resourcesOf(options)
  if (resources.length === 0) throw new InputError('name a resource: --topic, --group, --cluster, or another of --help')
  if (deny && (producer || consumer))
    throw new InputError('--deny takes --operation: the roles share operations, so denying one would break the other')
  if (consumer && !(options.topic && options.group)) throw new InputError('--consumer needs --topic and --group')
  if (producer && !options.topic) throw new InputError('--producer needs --topic')
  const patternType = prefixed ? PatternType.Prefixed : PatternType.Literal
  const permissionType = deny ? Permission.Deny : Permission.Allow
  return resources.flatMap((resource) =>
    [...new Set(principals)].flatMap((principal) =>
      [...new Set(hosts)].flatMap((host) =>
        operationsOn(resource, options).map((operation) => ({
          ...resource,
          patternType,
          principal,
          host,
          operation,
          permissionType,
        })),
      ),
    ),
  )
}

function operationsOn({ resourceType }: Resource, { operation = [], producer, consumer }: AclOptions): number[] {
  const roles = [...(producer ? [PRODUCER] : []), ...(consumer ? [CONSUMER] : [])]
  const operations = new Set([...operation, ...roles.flatMap((role) => role[resourceType] ?? [])])
  if (operations.size > 0) return [...operations]
  throw new InputError(
    `name what is done with the ${nameIn(ResourceType, resourceType)}: --operation, or a role that covers it`,
  )
}

/** Throws an `InputError` for an ACL that would not do what it seems to. */
export function checkNewAcl(acl: Acl): void {
  const flaw = flawOfAcl(acl, {
    prefixed: '--prefixed',
    cluster: '--cluster',
    host: '--host',
    several: 'repeat --topic',
  })
  if (flaw !== null) throw new InputError(flaw)
}
