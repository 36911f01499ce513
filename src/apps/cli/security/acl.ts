// `millrace acl`: adds, removes and lists ACLs, like Apache Kafka's `kafka-acls`.
//
// `remove` takes the options of `add`, and removes exactly what that would add. It has no filters that match more.
import type { Command } from 'commander'
import { type Acl, type AclFilter, EVERY_USER, formatAcl, matchesFilter, PatternType } from '../../../base/model/acl.ts'
import { allAcls, EVERY_ACL, exactFilter, namedAcl, requireHostRanges } from '../../../client/admin/acls.ts'
import { errorLines } from '../../../client/admin/errors.ts'
import { createAcls, deleteAcls } from '../../../client/apis.ts'
import type { Client } from '../../../client/client.ts'
import { changing, type RemoteOptions, type Result, remote, reportingErrors, runRemote } from '../remote.ts'
import { shownText, table } from '../table.ts'
import type { Terminal } from '../terminal.ts'
import {
  type AclOptions,
  aclsOf,
  checkNewAcl,
  collectPrincipal,
  type Resource,
  type ResourceOptions,
  resourcesOf,
  withAcls,
  withResources,
} from './acl-options.ts'
import { checkMayAlter } from './may-alter.ts'

interface ListOptions extends ResourceOptions {
  readonly principal?: readonly string[]
}

export function addAclCommands(parent: Command, terminal: Terminal): void {
  const acl = parent.command('acl').description('Add, remove and list ACLs.')
  withAcls(changing(acl.command('add').description('Allow or deny operations on resources.'))).action(
    (options: AclOptions & RemoteOptions) =>
      reportingErrors(terminal, async () => {
        const acls = aclsOf(options)
        acls.forEach(checkNewAcl)
        await runRemote(options, terminal, (client) => addAcls(client, acls, options.dryRun))
      }),
  )
  withAcls(
    changing(acl.command('remove').description('Remove exactly the ACLs that `add` makes of the same options.')),
  ).action((options: AclOptions & RemoteOptions) =>
    reportingErrors(terminal, async () => {
      const acls = aclsOf(options)
      await runRemote(options, terminal, (client) => removeAcls(client, acls, options))
    }),
  )
  withResources(
    remote(acl.command('list').description('List all ACLs, or those that apply to principals and resources.')),
  )
    .option('-p, --principal <User:name>', 'a principal; may be repeated', collectPrincipal)
    .action((options: ListOptions & RemoteOptions) =>
      runRemote(options, terminal, (client) => listAcls(client, options)),
    )
}

export async function addAcls(client: Client, acls: readonly Acl[], isDryRun = false): Promise<Result> {
  await requireHostRanges(client, acls)
  if (isDryRun) {
    // A cluster without an authorizer refuses to describe ACLs, as it refuses to add them.
    await allAcls(client)
    await checkMayAlter(client)
    return changeOf('added', acls, [])
  }
  const creations = acls.map((acl) => ({ ...acl, resourcePatternType: acl.patternType }))
  const { results } = await client.request(createAcls, { creations })
  const errors = results.flatMap(({ errorCode, errorMessage }, i) =>
    errorLines(lineOf(acls[i]!), errorCode, errorMessage),
  )
  return changeOf(
    'added',
    acls.filter((_, i) => results[i]?.errorCode === 0),
    errors,
  )
}

export async function removeAcls(
  client: Client,
  acls: readonly Acl[],
  { producer, consumer, dryRun }: Pick<AclOptions & RemoteOptions, 'producer' | 'consumer' | 'dryRun'>,
): Promise<Result> {
  const { filterResults } = await (dryRun
    ? expectedRemoval(client, acls)
    : client.request(deleteAcls, { filters: acls.map(exactFilter) }))
  const removed = filterResults.flatMap(({ matchingAcls }) => matchingAcls.filter(({ errorCode }) => errorCode === 0))
  // The two roles share an ACL, so the one that is removed second lacks it.
  const mayBeMissing = (producer || consumer) && removed.length > 0
  const errors = filterResults.flatMap((result, i) => {
    const subject = lineOf(acls[i]!)
    if (result.errorCode === 0 && result.matchingAcls.length === 0)
      return mayBeMissing ? [] : [`there is no such ACL: ${subject}`]
    return [result, ...result.matchingAcls].flatMap(({ errorCode, errorMessage }) =>
      errorLines(subject, errorCode, errorMessage),
    )
  })
  return changeOf('removed', removed, errors)
}

async function expectedRemoval(client: Client, acls: readonly Acl[]) {
  const present = new Set((await allAcls(client)).map(keyOfAcl))
  await checkMayAlter(client)
  const success = { errorCode: 0, errorMessage: null }
  const matching = (acl: Acl) => (present.has(keyOfAcl(acl)) ? [{ ...acl, ...success }] : [])
  return { filterResults: acls.map((acl) => ({ ...success, matchingAcls: matching(acl) })) }
}

/** Equal ACLs have equal keys. */
export function keyOfAcl(acl: Acl): string {
  return JSON.stringify(exactFilter(acl))
}

async function listAcls(client: Client, options: ListOptions): Promise<Result> {
  const filters = resourcesOf(options).map(applyingFilter)
  const acls = (await allAcls(client))
    .filter((acl) => filters.length === 0 || filters.some((filter) => matchesFilter(acl, filter)))
    .filter(({ principal }) => principal === EVERY_USER || (options.principal?.includes(principal) ?? true))
    .map(namedAcl)
    .sort((a, b) => (Object.values(a).join('\0') < Object.values(b).join('\0') ? -1 : 1))
  const titles = ['PRINCIPAL', 'RESOURCE', 'NAME', 'PATTERN', 'PERMISSION', 'OPERATION', 'HOST']
  return { json: acls, text: table(titles, acls.map(Object.values)) }
}

function applyingFilter({ resourceType, resourceName }: Resource): AclFilter {
  return {
    ...EVERY_ACL,
    resourceTypeFilter: resourceType,
    resourceNameFilter: resourceName,
    patternTypeFilter: PatternType.Match,
  }
}

function changeOf(verb: 'added' | 'removed', acls: readonly Acl[], errors: readonly string[]): Result {
  return { json: { [verb]: acls.map(namedAcl) }, text: acls.map((acl) => `${verb}: ${lineOf(acl)}`).join('\n'), errors }
}

function lineOf(acl: Acl): string {
  return shownText(formatAcl(acl))
}
