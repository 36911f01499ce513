// Lists the project's files as git sees them, and parses the sources.
import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import ts from 'typescript'

/** The text of each file, by its path from the root of the project. */
export type Files = ReadonlyMap<string, string>

export function projectFiles(root: string): Files {
  const paths = projectPaths(root, '--others', '--exclude-standard').filter((path) => existsSync(join(root, path)))
  return new Map(paths.map((path) => [path, readFileSync(join(root, path), 'utf8')]))
}

/** Returns what git tracks, and what these flags of `git ls-files` add. A downloaded archive has no history to ask. */
export function projectPaths(root: string, ...flags: readonly string[]): string[] {
  if (!existsSync(join(root, '.git'))) return unignoredPaths(root)
  const listed = execFileSync('git', ['ls-files', '-z', '--cached', ...flags], { cwd: root, encoding: 'utf8' })
  return listed.split('\0').filter((path) => path !== '')
}

/** It knows as much of the syntax of .gitignore as ours uses: names, `*`, and a slash at either end. */
function unignoredPaths(root: string): string[] {
  const lines = readFileSync(join(root, '.gitignore'), 'utf8').trim().split('\n')
  const patterns = ['.git', ...lines].map((line) => {
    const name = line.replaceAll('/', '').replaceAll('.', '\\.').replaceAll('*', '[^/]*')
    return new RegExp(`${line.startsWith('/') ? '^' : '(^|/)'}${name}$`)
  })
  const filesIn = (folder: string): string[] =>
    readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
      const path = posix.join(folder, entry.name)
      if (patterns.some((pattern) => pattern.test(path))) return []
      return entry.isDirectory() ? filesIn(path) : [path]
    })
  return filesIn('.').sort()
}

export interface Import {
  /** A package's name, or the path of a project's file from the root. */
  readonly target: string
  readonly isOurs: boolean
}

export interface Source {
  readonly path: string
  readonly imports: readonly Import[]
  /**
   * Names and member accesses (`Date.now`), calls without arguments to constructors (`new Date()`), tests for a class
   * (`instanceof Error`), BigInt literals.
   */
  readonly uses: readonly Use[]
}

export interface Use {
  readonly name: string
  readonly line: number
}

export function isSource(path: string): boolean {
  return path.startsWith('src/') && path.endsWith('.ts')
}

export function isGenerated(path: string): boolean {
  return path.startsWith('src/base/wire/generated/')
}

export function parseSources(files: Files): Source[] {
  return [...files].filter(([path]) => isSource(path)).map(([path, text]) => parseSource(path, text))
}

function parseSource(path: string, text: string): Source {
  const tree = ts.createSourceFile(path, text, ts.ScriptTarget.Latest)
  const imports: Import[] = []
  const uses: Use[] = []
  const use = (name: string, node: ts.Node) => {
    uses.push({ name, line: tree.getLineAndCharacterOfPosition(node.getStart(tree)).line + 1 })
  }
  const visit = (node: ts.Node): void => {
    const found = importOf(path, node)
    if (found) imports.push(found)
    if (ts.isPropertyAccessExpression(node)) use(node.getText(tree).replace(/^globalThis\./, ''), node)
    else if (ts.isIdentifier(node)) use(node.text, node)
    else if (ts.isBigIntLiteral(node)) use('BigInt', node)
    else if (ts.isNewExpression(node) && !node.arguments?.length) use(`new ${node.expression.getText(tree)}()`, node)
    else if (ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.InstanceOfKeyword) {
      use(`instanceof ${node.right.getText(tree)}`, node)
    }
    ts.forEachChild(node, visit)
  }
  visit(tree)
  return { path, imports, uses }
}

function importOf(from: string, node: ts.Node): Import | undefined {
  if (ts.isImportDeclaration(node)) return toImport(from, node.moduleSpecifier)
  if (ts.isExportDeclaration(node)) return toImport(from, node.moduleSpecifier)
  if (ts.isImportTypeNode(node) && ts.isLiteralTypeNode(node.argument)) return toImport(from, node.argument.literal)
  if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword) {
    return toImport(from, node.arguments[0])
  }
  return undefined
}

function toImport(from: string, specifier: ts.Node | undefined): Import | undefined {
  if (!specifier || !ts.isStringLiteralLike(specifier)) return undefined
  const isOurs = specifier.text.startsWith('.')
  return { target: isOurs ? posix.join(from, '..', specifier.text) : specifier.text, isOurs }
}
