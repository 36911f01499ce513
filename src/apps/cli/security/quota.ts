// `millrace quota`: sets, deletes and lists client quotas (KIP-546), like Apache Kafka's `kafka-configs`.
import { type Command, InvalidArgumentError, Option } from 'commander'
import { EntityType, entityKey, formatEntity, type QuotaEntity, QuotaKey } from '../../../base/model/quota.ts'
import { errorLines } from '../../../client/admin/errors.ts'
import { alterClientQuotas, describeClientQuotas } from '../../../client/apis.ts'
import { type Client, throwIfError } from '../../../client/client.ts'
import { changing, type RemoteOptions, type Result, remote, runRemote } from '../remote.ts'
import { shownText, table } from '../table.ts'
import type { Terminal } from '../terminal.ts'

const KEYS: readonly string[] = Object.values(QuotaKey)

interface EntityOptions extends RemoteOptions {
  readonly user?: string
  readonly defaultUser?: boolean
  readonly clientId?: string
  readonly defaultClientId?: boolean
  readonly ip?: string
  readonly defaultIp?: boolean
}

interface Quota {
  readonly key: string
  readonly value: number
}

export function addQuotaCommands(parent: Command, terminal: Terminal): void {
  const quota = parent
    .command('quota')
    .description('Set, delete and list the quotas of users, client ids and addresses.')
  const set = ofEntity(changing(quota.command('set')).description('Set quotas. Each broker enforces them by itself.'))
    .argument('<key=value...>', `the keys are ${KEYS.join(', ')}`, collectQuota)
    .action((quotas: Quota[], options: EntityOptions) => {
      const entity = requiredEntity(set, options)
      return runRemote(options, terminal, (client) => setQuotas(client, entity, quotas, options))
    })
  const remove = ofEntity(changing(quota.command('delete')).description('Delete quotas.'))
    .argument('[keys...]', 'the quotas to delete (default: all of this entity)', collectKey)
    .action((keys: string[], options: EntityOptions) => {
      const entity = requiredEntity(remove, options)
      return runRemote(options, terminal, (client) => deleteQuotas(client, entity, keys, options))
    })
  ofEntity(
    remote(quota.command('list')).description('List all quotas, or those that name a user, a client id or an address.'),
  ).action((options: EntityOptions) => runRemote(options, terminal, (client) => listQuotas(client, entityOf(options))))
}

function ofEntity(command: Command): Command {
  const clients = ['user', 'defaultUser', 'clientId', 'defaultClientId']
  return command
    .option('-u, --user <name>', 'a user', parseUser)
    .addOption(new Option('--default-user', 'each user without a quota of its own').conflicts('user'))
    .option('-c, --client-id <id>', 'a client id')
    .addOption(new Option('--default-client-id', 'each client id without a quota of its own').conflicts('clientId'))
    .addOption(new Option('--ip <address>', 'an IP address').conflicts(clients))
    .addOption(new Option('--default-ip', 'each address without a quota of its own').conflicts(['ip', ...clients]))
}

function parseUser(text: string): string {
  if (text.startsWith('User:')) throw new InvalidArgumentError('A quota names its user without User:.')
  return text
}

function collectKey(key: string, earlier: readonly string[] = []): string[] {
  if (!KEYS.includes(key)) throw new InvalidArgumentError(`The keys are ${KEYS.join(', ')}.`)
  if (earlier.includes(key)) throw new InvalidArgumentError('It names a key twice.')
  return [...earlier, key]
}

function collectQuota(text: string, earlier: readonly Quota[] = []): Quota[] {
  const [, key = '', number] = /^([^=]*)=(\d+(?:\.\d+)?(?:e\d{1,2})?)$/i.exec(text) ?? []
  const value = Number(number)
  if (!(value > 0 && Number.isFinite(value)))
    throw new InvalidArgumentError('It is not key=value, with a number above 0 and no unit.')
  collectKey(
    key,
    earlier.map((each) => each.key),
  )
  return [...earlier, { key, value }]
}

function entityOf({ user, defaultUser, clientId, defaultClientId, ip, defaultIp }: EntityOptions): QuotaEntity {
  const part = (entityType: string, name: string | undefined, isDefault = false) =>
    name === undefined && !isDefault ? [] : [{ entityType, entityName: name ?? null }]
  return [
    ...part(EntityType.User, user, defaultUser),
    ...part(EntityType.ClientId, clientId, defaultClientId),
    ...part(EntityType.Ip, ip, defaultIp),
  ]
}

function requiredEntity(command: Command, options: EntityOptions): QuotaEntity {
  const entity = entityOf(options)
  if (entity.length === 0)
    command.error("error: one of '--user', '--client-id', '--ip' and their '--default-…' must be given")
  return entity
}

function setQuotas(
  client: Client,
  entity: QuotaEntity,
  quotas: readonly Quota[],
  options: RemoteOptions,
): Promise<Result> {
  const ops = quotas.map((quota) => ({ ...quota, remove: false }))
  return alter(
    client,
    entity,
    ops,
    { set: byKey(quotas) },
    `set ${quotas.map(({ key, value }) => `${key}=${value}`).join(', ')}`,
    options,
  )
}

async function deleteQuotas(
  client: Client,
  entity: QuotaEntity,
  keys: readonly string[],
  options: RemoteOptions,
): Promise<Result> {
  const entry = (await describeQuotas(client, entity)).find((each) => each.entity.length === entity.length)
  const present = entry?.values.map(({ key }) => key).sort() ?? []
  const deleted = keys.length === 0 ? present : keys
  const missing = deleted.length === 0 ? 'quota' : deleted.find((key) => !present.includes(key))
  if (missing !== undefined) return { json: null, text: '', errors: [`${subjectOf(entity)} has no ${missing}`] }
  const ops = deleted.map((key) => ({ key, value: 0, remove: true }))
  return alter(client, entity, ops, { deleted }, `deleted ${deleted.join(', ')}`, options)
}

async function alter(
  client: Client,
  entity: QuotaEntity,
  ops: (Quota & { remove: boolean })[],
  json: object,
  text: string,
  { dryRun = false }: RemoteOptions,
): Promise<Result> {
  const errors = await alterQuotas(client, entity, ops, dryRun)
  if (errors.length > 0) return { json: null, text: '', errors }
  return { json: { entity: byType(entity), ...json }, text: `${subjectOf(entity)}: ${text}` }
}

/** Resolves to a line for each error. */
export async function alterQuotas(
  client: Client,
  entity: QuotaEntity,
  ops: (Quota & { remove: boolean })[],
  validateOnly: boolean,
): Promise<string[]> {
  const { entries } = await client.request(alterClientQuotas, { entries: [{ entity: [...entity], ops }], validateOnly })
  return entries.flatMap(({ errorCode, errorMessage }) => errorLines(subjectOf(entity), errorCode, errorMessage))
}

async function listQuotas(client: Client, parts: QuotaEntity): Promise<Result> {
  const entries = (await describeQuotas(client, parts))
    .map(({ entity, values }) => ({
      entity: entity.toSorted((a, b) => (a.entityType > b.entityType ? -1 : 1)),
      values: values.toSorted((a, b) => (a.key < b.key ? -1 : 1)),
    }))
    .sort((a, b) => (entityKey(a.entity) < entityKey(b.entity) ? -1 : 1))
  const rows = entries.flatMap(({ entity, values }) =>
    values.map(({ key, value }) => [formatEntity(entity), key, value]),
  )
  const json = entries.map(({ entity, values }) => ({ entity: byType(entity), quotas: byKey(values) }))
  return { json, text: table(['ENTITY', 'QUOTA', 'VALUE'], rows) }
}

/** Resolves to the entities that have these parts, and maybe others. */
export async function describeQuotas(client: Client, parts: QuotaEntity) {
  // The match types are 0 for a name, and 1 for the default.
  const components = parts.map(({ entityType, entityName }) => ({
    entityType,
    matchType: entityName === null ? 1 : 0,
    match: entityName,
  }))
  const { errorCode, errorMessage, entries } = await client.request(describeClientQuotas, { components, strict: false })
  throwIfError(errorCode, errorMessage)
  return entries ?? []
}

function subjectOf(entity: QuotaEntity): string {
  return shownText(formatEntity(entity))
}

function byType(entity: QuotaEntity): Record<string, string | null> {
  return Object.fromEntries(entity.map(({ entityType, entityName }) => [entityType, entityName]))
}

function byKey(quotas: readonly Quota[]): Record<string, number> {
  return Object.fromEntries(quotas.map(({ key, value }) => [key, value]))
}
