// The tables of docs/exports.md, from the package's entry files and the comments of what they export.
import { readFileSync } from 'node:fs'
import ts from 'typescript'
import { code, table } from './markdown.ts'

interface Export {
  readonly name: string
  readonly kind: string
  /** The first paragraph of its comment. */
  readonly summary: string
  /** The URL of the file that declares it. */
  readonly file: string
}

/** The file in src/ behind each name that a program can import. */
export const ENTRIES = {
  millrace: 'index.ts',
  'millrace/client': 'apps/node-api/index.ts',
  'millrace/pino': 'apps/engine/pino.ts',
}

/** The tables under each heading, in the order of the page. An export goes to the one that `groupOf` names. */
const GROUPS = ['Classes and functions', 'Errors', 'Types', 'APIs for `Client.request`'] as const

export function exportTables(): Record<string, string> {
  const main = exportsOfEntry('millrace')
  const client = exportsOfEntry('millrace/client')
  const shared = main.filter((each) => includes(client, each))
  const withoutShared = (all: Export[]) => all.filter((each) => !includes(shared, each))

  const sections = [
    section('`millrace`', withoutShared(main)),
    section('`millrace/client`', withoutShared(client)),
    section('Both `millrace` and `millrace/client`', shared),
    section('`millrace/pino`', exportsOfEntry('millrace/pino')),
  ]
  return { exports: sections.join('\n\n') }
}

function exportsOfEntry(entry: keyof typeof ENTRIES): Export[] {
  const all = exportsOf(new URL(`../../src/${ENTRIES[entry]}`, import.meta.url))
  for (const { name, summary } of all) {
    if (summary === '') throw new Error(`${name} of ${entry} has no comment to describe it`)
  }
  return all
}

/** Two entries may export different things under one name, so the declaring file must match too. */
function includes(all: readonly Export[], { name, file }: Export): boolean {
  return all.some((each) => each.name === name && each.file === file)
}

/** Rows are sorted by name, so that the page does not depend on the order of the export statements. */
function section(title: string, all: readonly Export[]): string {
  const sorted = all.toSorted((a, b) => a.name.localeCompare(b.name, 'en'))
  const tables = GROUPS.flatMap((group) => {
    const rows = sorted
      .filter((each) => groupOf(each) === group)
      .map(({ name, kind, summary }) => [code(name), kind, summary])
    return rows.length === 0 ? [] : [`### ${group}\n\n${table(['Export', 'Kind', 'Description'], rows)}`]
  })
  return [`## ${title}`, ...tables].join('\n\n')
}

function groupOf({ name, kind }: Export): (typeof GROUPS)[number] {
  if (name.startsWith('apis.')) return 'APIs for `Client.request`'
  if (kind === 'type') return 'Types'
  return name.endsWith('Error') ? 'Errors' : 'Classes and functions'
}

/** It follows the syntax alone, because the type checker would load the whole broker. */
function exportsOf(file: URL): Export[] {
  const { statements } = ts.createSourceFile(file.href, readFileSync(file, 'utf8'), ts.ScriptTarget.Latest, true)
  return statements.flatMap((statement) => {
    if (ts.isExportDeclaration(statement)) return reExported(statement, file)
    if (ts.isVariableStatement(statement))
      return statement.declarationList.declarations.flatMap((each) => declared(each, 'constant'))
    if (ts.isClassDeclaration(statement)) return declared(statement, 'class')
    if (ts.isFunctionDeclaration(statement)) return declared(statement, 'function')
    const isType = ts.isInterfaceDeclaration(statement) || ts.isTypeAliasDeclaration(statement)
    return isType ? declared(statement, 'type') : []
  })
}

function declared(declaration: ts.NamedDeclaration, kind: string): Export[] {
  const flags = ts.getCombinedModifierFlags(declaration)
  if (!(flags & ts.ModifierFlags.Export)) return []
  const name = flags & ts.ModifierFlags.Default ? 'default' : declaration.name!.getText()
  const comment = ts.getTextOfJSDocComment(ts.getJSDocCommentsAndTags(declaration).at(-1)?.comment) ?? ''
  const summary = comment.split('\n\n')[0]!.replaceAll('\n', ' ')
  return [{ name, kind, summary, file: declaration.getSourceFile().fileName }]
}

/** A name that is not found in the other file gets no summary. */
function reExported({ moduleSpecifier, exportClause, isTypeOnly }: ts.ExportDeclaration, file: URL): Export[] {
  const all = moduleSpecifier ? exportsOf(new URL((moduleSpecifier as ts.StringLiteral).text, file)) : []
  if (exportClause === undefined) return all
  if (ts.isNamespaceExport(exportClause))
    return all.map((each) => ({ ...each, name: `${exportClause.name.text}.${each.name}` }))
  return exportClause.elements.map((element) => {
    const original = (element.propertyName ?? element.name).text
    const found = all.find(({ name }) => name === original) ?? { kind: '', summary: '', file: '' }
    return { ...found, name: element.name.text, kind: isTypeOnly || element.isTypeOnly ? 'type' : found.kind }
  })
}
