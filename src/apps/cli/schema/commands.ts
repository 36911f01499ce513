// `millrace schema`: lists, shows, registers, checks and deletes the schemas of a registry.
import { type Command, InvalidArgumentError, Option } from 'commander'
import { indentedJson } from '../../../base/model/json-indent.ts'
import type { Reference } from '../../../services/registry/format/schema.ts'
import { ANY_CONTEXT, qualified } from '../../../services/registry/state/contexts.ts'
import { Code } from '../../../services/registry/state/errors.ts'
import type { Version } from '../../../services/registry/state/records.ts'
import { parseOffset } from '../arguments.ts'
import { printResult, type Result, remote, reportingErrors } from '../remote.ts'
import { table } from '../table.ts'
import { InputError, type Terminal } from '../terminal.ts'
import {
  RegistryClient,
  type RegistryOptions,
  RegistryRefusal,
  safeLines,
  splitVersion,
  withRegistry,
} from './registry-client.ts'
import { readSchemaFile } from './schema-file.ts'

/** The subject, or the version, is soft-deleted already. */
const SOFT_DELETED = [40404, 40406]
const VERSIONS_PER_PAGE = 50_000

interface Options extends RegistryOptions {
  readonly deleted?: boolean
  readonly id?: number
  readonly type?: string
  readonly reference?: readonly Reference[]
  readonly normalize?: boolean
  readonly permanent?: boolean
}

interface Call {
  readonly registry: RegistryClient
  readonly words: readonly string[]
  readonly options: Options
  readonly terminal: Terminal
}

export function addSchemaCommands(parent: Command, terminal: Terminal): void {
  const schema = parent.command('schema').description('Manage the schemas in the schema registry.')
  const add = (usage: string, description: string, action: (call: Call) => Promise<Result>) => {
    const command = withRegistry(remote(schema.command(usage).description(description)))
    return command.action(() => {
      const options = command.opts<Options>()
      const call = { registry: new RegistryClient(options), words: command.args, options, terminal }
      return reportingErrors(terminal, async () => printResult(await action(call), options.json === true, terminal))
    })
  }
  add('list [subject]', 'List the latest version of each subject, or all versions of one.', list).option(
    '--deleted',
    'include soft-deleted versions',
  )
  add('get [subject[:version]]', 'Print a schema, by default the latest of the subject.', get).option(
    '--id <id>',
    'print the schema with this id instead',
    parseOffset,
  )
  for (const command of [
    add('register <subject> <file>', 'Register a file, or - for standard input, as the next version.', register),
    add('check <subject[:version]> <file>', 'Exit with 1 if a schema is incompatible, and say why.', check),
  ]) {
    command
      .addOption(
        new Option('--type <format>', 'the format (default: told by the file)').choices(['avro', 'protobuf', 'json']),
      )
      .option('--reference <name=subject[:version]>', 'a schema that this one uses; may be repeated', collectReference)
      .option('--normalize', 'ignore the order of properties, imports and Protobuf fields')
  }
  add(
    'delete <subject[:version]>',
    'Soft-delete a subject or a version. Its records can still be read.',
    remove,
  ).option('--permanent', 'remove it for good, so that its records can no longer be decoded')
}

async function list({ registry, words: [wanted], options: { deleted = false } }: Call): Promise<Result> {
  const query = `subjectPrefix=${encodeURIComponent(wanted ?? ANY_CONTEXT)}&latestOnly=${wanted === undefined}&deleted=${deleted}`
  const json = (await allVersions(registry, query)).filter(
    ({ subject }) => subject === qualified(wanted ?? subject, subject),
  )
  if (wanted !== undefined && json.length === 0)
    throw new InputError(`there is no subject ${wanted} that this user may see`)
  const rows = json.map((each) => [
    safeLines(each.subject),
    each.version,
    each.id,
    each.schemaType + (each.deleted ? ' (deleted)' : ''),
  ])
  return { json, text: table(['SUBJECT', 'VERSION', 'ID', 'FORMAT'], rows) }
}

/**
 * Another registry may give shorter pages, or the same one for every offset. So the list ends with a page that adds
 * nothing.
 */
async function allVersions(registry: RegistryClient, query: string) {
  const found = new Map<string, Pick<Version, 'subject' | 'version' | 'id' | 'schemaType' | 'deleted'>>()
  for (let offset = 0, before = -1; found.size > before;) {
    before = found.size
    const page = await registry.request<Version[]>(
      'GET',
      `/schemas?${query}&brief=true&offset=${offset}&limit=${VERSIONS_PER_PAGE}`,
    )
    for (const { subject, version, id, schemaType = 'AVRO', deleted = false } of page)
      found.set(`${version} ${subject}`, { subject, version, id, schemaType, deleted })
    offset += page.length
  }
  return [...found.values()]
}

async function get({ registry, words: [name], options: { id }, terminal }: Call): Promise<Result> {
  if ((name === undefined) === (id === undefined)) throw new InputError('name either a subject or an --id')
  const { path, version = 'latest' } = splitVersion(name ?? '')
  const json = await registry.request<Version>(
    'GET',
    id === undefined ? `${path}/versions/${version}` : `/schemas/ids/${id}`,
  )
  const text = json.schemaType === 'PROTOBUF' ? json.schema.trimEnd() : indentedJson(json.schema)
  return { json, text: terminal.streams?.isShown ? safeLines(text) : text }
}

async function register(call: Call): Promise<Result> {
  const subject = call.words[0]!
  const { id, version } = await offer<Version>(call, `/subjects/${encodeURIComponent(subject)}/versions`)
  return { json: { subject, version, id }, text: `${subject}: version ${version ?? 'unknown'}, id ${id}` }
}

async function check(call: Call): Promise<Result> {
  const { subject, path, version } = splitVersion(call.words[0]!)
  const route = `/compatibility${path}/versions${version === undefined ? '' : `/${version}`}`
  const { is_compatible: isCompatible, messages = [] } = await offer<{ is_compatible: boolean; messages?: string[] }>(
    call,
    route,
  )
  // Any first version is compatible, so a mistyped subject would pass in silence.
  const isNew = isCompatible && version === undefined && !(await hasVersions(call, path))
  return {
    json: { subject, isCompatible, messages },
    warnings: isNew ? [`${subject} has no versions, so nothing was compared`] : [],
    text: isCompatible ? `${subject}: compatible` : '',
    errors: isCompatible ? [] : [`${subject}: incompatible`, ...messages.map(safeLines)],
  }
}

async function hasVersions({ registry }: Call, subjectPath: string): Promise<boolean> {
  const isKnown = (error: unknown) => !(error instanceof RegistryRefusal && error.code === Code.NoSubject)
  return registry.request('GET', `${subjectPath}/versions`).then(() => true, isKnown)
}

async function offer<Response>({ registry, words, options, terminal }: Call, path: string): Promise<Response> {
  const { type, reference: references = [], normalize = false } = options
  const body = { ...(await readSchemaFile(words[1]!, type, terminal.streams?.input)), references }
  return registry.request('POST', `${path}?normalize=${normalize}&verbose=true`, body)
}

async function remove({ registry, words, options: { permanent = false } }: Call): Promise<Result> {
  const { subject, path, version } = splitVersion(words[0]!)
  const send = (which: unknown, query = '') =>
    registry.request<number | number[]>('DELETE', `${path}${version === undefined ? '' : `/versions/${which}`}${query}`)
  const isDone = (error: unknown) => permanent && error instanceof RegistryRefusal && SOFT_DELETED.includes(error.code)
  const soft = await send(version).catch((error) => (isDone(error) ? Number(version) : Promise.reject(error)))
  const versions = [permanent ? await send(soft, '?permanent=true') : soft].flat()
  const text = `${subject}: ${permanent ? 'removed' : 'soft-deleted'} version ${versions.join(', ')}`
  return { json: { subject, versions, isPermanent: permanent }, text }
}

function collectReference(text: string, earlier: readonly Reference[] = []): Reference[] {
  const [, name, target] = /^([^=]+)=(.+)$/s.exec(text) ?? []
  if (name === undefined) throw new InvalidArgumentError('It is not name=subject[:version].')
  const { subject, version = 'latest' } = splitVersion(target!)
  return [...earlier, { name, subject, version: version === 'latest' ? -1 : Number(version) }]
}
