// Checks the imports of programs that no compiler reads. Otherwise a rename in `src/` would show only at their next
// run.
import { dirname, join } from 'node:path/posix'
import ts from 'typescript'
import type { Files } from './source-files.ts'

/** Clients' programs are left out: they run in another folder, beside what they import. */
export function missingImports(files: Files): string[] {
  return [...files]
    .filter(([path]) => path.endsWith('.mjs') && !path.endsWith('/program.mjs'))
    .flatMap(([path, text]) =>
      importsOf(parse(path, text)).flatMap(({ specifier, names }) => {
        const target = join(dirname(path), specifier)
        // The bundles have no source of their name, and the tests of the package cover them.
        if (target.startsWith('dist/esm/')) return []
        const source = target.replace(/^dist\/(.*)\.js$/, 'src/$1.ts')
        const sourceText = files.get(source)
        if (sourceText === undefined) return [`${path} imports ${target}, which is not there`]
        if (names.length === 0) return []
        const exported = exportsOf(source, sourceText)
        return names
          .filter((name) => !exported.has(name))
          .map((name) => `${path} imports ${name}, which ${source} lacks`)
      }),
    )
}

function parse(path: string, text: string): ts.SourceFile {
  return ts.createSourceFile(path, text, ts.ScriptTarget.Latest)
}

/** For `import * as all`, the names are those that the file reads as `all.name`. */
function importsOf(tree: ts.SourceFile): { specifier: string; names: string[] }[] {
  return tree.statements.flatMap((statement) => {
    if (!ts.isImportDeclaration(statement) && !ts.isExportDeclaration(statement)) return []
    const specifier = (statement.moduleSpecifier as ts.StringLiteral | undefined)?.text
    if (!specifier?.startsWith('.')) return []
    const bindings = ts.isImportDeclaration(statement) ? statement.importClause?.namedBindings : statement.exportClause
    if (bindings === undefined) return { specifier, names: [] }
    if ('elements' in bindings) {
      return { specifier, names: bindings.elements.map(({ name, propertyName }) => (propertyName ?? name).text) }
    }
    return { specifier, names: membersRead(tree, bindings.name.text) }
  })
}

function membersRead(node: ts.Node, owner: string): string[] {
  const isRead =
    ts.isPropertyAccessExpression(node) && ts.isIdentifier(node.expression) && node.expression.text === owner
  const names = isRead ? [node.name.text] : []
  ts.forEachChild(node, (child) => void names.push(...membersRead(child, owner)))
  return names
}

const exportsByText = new Map<string, ReadonlySet<string>>()

function exportsOf(path: string, text: string): ReadonlySet<string> {
  const names = exportsByText.get(text) ?? new Set(parse(path, text).statements.flatMap(exportedValues))
  exportsByText.set(text, names)
  return names
}

function exportedValues(statement: ts.Statement): string[] {
  if (ts.isExportDeclaration(statement) && statement.exportClause !== undefined && !statement.isTypeOnly) {
    const clause = statement.exportClause
    return ts.isNamedExports(clause) ? clause.elements.map(({ name }) => name.text) : [clause.name.text]
  }
  const modifiers = ts.canHaveModifiers(statement) ? ts.getModifiers(statement) : undefined
  if (!modifiers?.some(({ kind }) => kind === ts.SyntaxKind.ExportKeyword)) return []
  if (ts.isVariableStatement(statement)) return statement.declarationList.declarations.flatMap(boundNames)
  return ts.isFunctionDeclaration(statement) || ts.isClassDeclaration(statement) ? [statement.name?.text ?? ''] : []
}

function boundNames({ name }: ts.VariableDeclaration | ts.BindingElement): string[] {
  return ts.isIdentifier(name) ? [name.text] : [...name.elements].filter(ts.isBindingElement).flatMap(boundNames)
}

/** Tests start programs in other languages by a URL beside their own, which neither the compiler nor a move follows. */
export function missingPrograms(files: Files): string[] {
  return [...files].flatMap(([path, text]) =>
    Array.from(text.matchAll(/new URL\('([\w./-]+\.(?:java|py|go|c|cc|cjs|mjs|ts))', import\.meta\.url\)/g))
      .map(([, relative]) => join(dirname(path), relative!))
      .filter((target) => !files.has(target))
      .map((target) => `${path} names ${target}, which is not there`),
  )
}
