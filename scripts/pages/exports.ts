// The tables of docs/exports.md, from the package's entry files and the comments of what they export.
import { readFileSync } from 'node:fs'
import ts from 'typescript'
import { code, table } from './markdown.ts'

interface Export {
  readonly name: string
  readonly kind: string
  /** The first paragraph of its comment. */
  readonly summary: string
}

/** The file in src/ behind each name that a program can import. */
export const ENTRIES = {
  millrace: 'index.ts',
  'millrace/client': 'apps/node-api/index.ts',
  'millrace/pino': 'apps/engine/pino.ts',
}

export function exportTables(): Record<string, string> {
  const parts = Object.entries(ENTRIES).map(([entry, file]) => {
    const rows = exportsOf(new URL(`../../src/${file}`, import.meta.url)).map(({ name, kind, summary }) => {
      if (summary === '') throw new Error(`${name} of ${entry} has no comment to describe it`)
      return [code(name), kind, summary]
    })
    return `## ${code(entry)}\n\n${table(['Export', 'Kind', 'Description'], rows)}`
  })
  return { exports: parts.join('\n\n') }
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
  return [{ name, kind, summary: comment.split('\n\n')[0]!.replaceAll('\n', ' ') }]
}

/** A name that is not found in the other file gets no summary. */
function reExported({ moduleSpecifier, exportClause, isTypeOnly }: ts.ExportDeclaration, file: URL): Export[] {
  const all = moduleSpecifier ? exportsOf(new URL((moduleSpecifier as ts.StringLiteral).text, file)) : []
  if (exportClause === undefined) return all
  if (ts.isNamespaceExport(exportClause))
    return all.map((each) => ({ ...each, name: `${exportClause.name.text}.${each.name}` }))
  return exportClause.elements.map((element) => {
    const original = (element.propertyName ?? element.name).text
    const { kind = '', summary = '' } = all.find(({ name }) => name === original) ?? {}
    return { name: element.name.text, kind: isTypeOnly || element.isTypeOnly ? 'type' : kind, summary }
  })
}
