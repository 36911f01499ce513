// Lists the subjects of the schema registry, and shows a version beside an earlier one.
import { diffArrays } from 'diff'
import { indentedJson } from '../../base/model/json-indent.ts'
import type { Version } from '../../services/registry/state/records.ts'
import type { Link } from './broker-link.ts'
import { pageOf } from './listing.ts'
import { BadRequest, type Query } from './query.ts'
import type { RegistryLink } from './registry-link.ts'
import type { Page, SchemaLine, SubjectRow, SubjectVersion } from './responses.ts'

const LINES_MAX = 20_000
/** Beyond this many changed lines, all lines are shown as replaced. */
const EDITS_MAX = 1000

export async function subjectsOf(link: Link, query: Query): Promise<Page<SubjectRow>> {
  const registry = registryOf(link)
  const isDescending = query.choice('order', ['up', 'down']) === 'down'
  const page = pageOf(
    await registry.get<string[]>('/subjects'),
    query.text('search'),
    String,
    String,
    isDescending,
    query.part(),
  )
  const rows: SubjectRow[] = []
  for (const subject of page.rows) {
    const { version, id, schemaType } = await registry.get<Version>(
      `/subjects/${encodeURIComponent(subject)}/versions/latest`,
    )
    rows.push({ subject, version, id, schemaType })
  }
  return { ...page, rows }
}

export async function subjectOf(link: Link, query: Query): Promise<SubjectVersion> {
  const registry = registryOf(link)
  const name = encodeURIComponent(query.required('name'))
  const versionOf = (wanted: number) => registry.get<Version>(`/subjects/${name}/versions/${wanted}`)
  const versions = await registry.get<number[]>(`/subjects/${name}/versions`)
  const shown = await versionOf(query.count('version') ?? versions.at(-1)!)
  const { subject, version, id, schemaType, references = [] } = shown
  const against = query.count('against') ?? versions.findLast((each) => each < version) ?? version
  const { compatibilityLevel } = await registry.get<{ compatibilityLevel: string }>(
    `/config/${name}?defaultToGlobal=true`,
  )
  const lines = difference(linesOf(await versionOf(against)), linesOf(shown))
  return {
    subject,
    version,
    id,
    schemaType,
    references,
    versions,
    against,
    compatibilityLevel,
    lines: lines.slice(0, LINES_MAX),
    lineCount: lines.length,
  }
}

function registryOf({ registry }: Link): RegistryLink {
  if (registry === undefined)
    throw new BadRequest('this node has no schema registry: set millrace.schema.registry.listener')
  return registry
}

function linesOf({ schemaType, schema, references = [] }: Version): string[] {
  const lines = (schemaType === 'PROTOBUF' ? schema.trimEnd() : indentedJson(schema)).split('\n')
  return [...references.map(({ name, subject, version }) => `// ${name} is version ${version} of ${subject}`), ...lines]
}

function difference(before: string[], after: string[]): SchemaLine[] {
  const marked = (lines: readonly string[], change: SchemaLine['change']) => lines.map((text) => ({ change, text }))
  const changes = diffArrays(before, after, { maxEditLength: EDITS_MAX })
  if (changes === undefined) return [...marked(before, 'removed'), ...marked(after, 'added')]
  return changes.flatMap(({ value, added, removed }) => marked(value, added ? 'added' : removed ? 'removed' : 'same'))
}
