// The options of `millrace acl`, and the ACLs that they name.
import { isIP } from 'node:net'
import { type Command, InvalidArgumentError } from 'commander'
import { javaAddress } from '../../lib/ip-address.ts'
import {
  type Acl,
  ALL_OPERATIONS,
  CLUSTER_NAME,
  nameIn,
  Operation,
  operationName,
  PatternType,
  Permission,
  ResourceType,
  WILDCARD,
} from '../../model/acl.ts'
import { collect } from '../arguments.ts'
import { InputError } from '../terminal.ts'

const { Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs } = Operation
const { Topic, Group, Cluster, TransactionalId, DelegationToken, User } = ResourceType
const OPERATIONS: Readonly<Record<string, number>> = { ...Operation, All: ALL_OPERATIONS }

type OperationsByType = Readonly<Record<number, readonly number[]>>

/** An ACL with any other operation would never apply. */
const APPLICABLE: OperationsByType = {
  [Topic]: [Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs],
  [Group]: [Read, Delete, Describe, DescribeConfigs, AlterConfigs],
  [Cluster]: [
    Create,
    Alter,
    Describe,
    Operation.ClusterAction,
    DescribeConfigs,
    AlterConfigs,
    Operation.IdempotentWrite,
  ],
  [TransactionalId]: [Write, Describe, Operation.TwoPhaseCommit],
  [DelegationToken]: [Describe],
  [User]: [Operation.CreateTokens, Operation.DescribeTokens],
}

/** The roles are those of `kafka-acls.sh`. */
const PRODUCER: OperationsByType = { [Topic]: [Write, Describe, Create], [TransactionalId]: [Write, Describe] }
const CONSUMER: OperationsByType = { [Topic]: [Read, Describe], [Group]: [Read] }

export interface ResourceOptions {
  readonly topic?: readonly string[]
  readonly group?: readonly string[]
  readonly transactionalId?: readonly string[]
  readonly cluster?: boolean
  readonly delegationToken?: readonly string[]
  readonly userPrincipal?: readonly string[]
}

export interface AclOptions extends ResourceOptions {
  readonly principal: readonly string[]
  readonly host?: readonly string[]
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
    .option('--host <address>', "the client's IP address (default: '*'); may be repeated", collect)
    .option('--deny', 'the ACL denies, which overrides every ACL that allows')
}

export function collectPrincipal(text: string, earlier: readonly string[] = []): string[] {
  if (!text.includes(':')) throw new InvalidArgumentError(`A principal has a type: User:${text}.`)
  return [...earlier, text]
}

function collectOperations(text: string, earlier: readonly number[] = []): number[] {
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

/** Returns an ACL for each combination of resource, principal, host and operation. Throws an `InputError` if one of them is missing. */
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

/** Throws an `InputError` for an ACL that would not do what it seems to. That is worst for one that denies. */
export function checkNewAcl({ resourceType, resourceName, patternType, principal, host, operation }: Acl): void {
  const applicable = APPLICABLE[resourceType]!
  if (operation !== ALL_OPERATIONS && !applicable.includes(operation)) {
    const type = nameIn(ResourceType, resourceType)
    throw new InputError(
      `a ${type} has no operation ${operationName(operation)}: it has ${applicable.map(operationName).join(', ')}`,
    )
  }
  if (!principal.startsWith('User:'))
    throw new InputError(`${principal} would match nobody: principals begin with User:`)
  const isPrefixed = patternType === PatternType.Prefixed
  if (isPrefixed && (resourceType === Cluster || resourceName === WILDCARD)) {
    throw new InputError("--prefixed goes neither with --cluster nor with '*'")
  }
  if (resourceType === Topic && resourceName !== WILDCARD && !/^[\w.-]+$/.test(resourceName)) {
    throw new InputError(
      `no topic can be named '${resourceName}': for a prefix use --prefixed, and repeat --topic for several`,
    )
  }
  if (host === WILDCARD) return
  if (isIP(host) === 0)
    throw new InputError(`--host ${host} would match nobody: it takes one IP address, not a name or a range`)
  if (javaAddress(host) !== host)
    throw new InputError(`hosts are compared as text: write ${host} as ${javaAddress(host)}`)
}
