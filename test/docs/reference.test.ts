// The Node reference is current, and has every option and every field that a program can reach.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import ts from 'typescript'
import { expect, onTestFinished, test } from 'vitest'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { runToEnd } from '../kit/run.ts'
import { ROOT } from './manual.ts'

const REFERENCE = join(ROOT, 'docs/reference')

function pagesIn(folder: string): Record<string, string> {
  return Object.fromEntries(readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), 'utf8')]))
}

test('it is current, and describes each export; if not, `npm run docs` writes it', async () => {
  const out = temporaryDirectory('reference')
  onTestFinished(() => removeDirectory(out))
  await runToEnd([process.execPath, 'node_modules/typedoc/bin/typedoc', '--out', out], { cwd: ROOT, timeoutSeconds: 0 })
  expect(pagesIn(REFERENCE)).toEqual(pagesIn(out))
})

/** Kafka's protocol guide describes the messages, and the reference links it. */
const isOurs = ({ fileName }: ts.SourceFile) => fileName.startsWith(`${ROOT}src/`) && !fileName.includes('/base/wire/')

function isPublic(declaration: ts.Declaration): boolean {
  const isHidden = ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier
  const isInternal = ts.getJSDocTags(declaration).some(({ tagName }) => tagName.text === 'internal')
  return isOurs(declaration.getSourceFile()) && !isHidden && !isInternal
}

/** Asks the compiler, and not the generator, for the members of all types that the exports lead to. */
function reachableMembers(): Map<string, ts.Symbol> {
  const { entryPoints } = JSON.parse(readFileSync(join(ROOT, 'typedoc.json'), 'utf8')) as { entryPoints: string[] }
  const { config } = ts.readConfigFile(join(ROOT, 'tsconfig.build.json'), ts.sys.readFile)
  const files = entryPoints.map((path) => join(ROOT, path))
  const program = ts.createProgram(files, ts.parseJsonConfigFileContent(config, ts.sys, ROOT).options)
  const checker = program.getTypeChecker()
  const exported = files.flatMap((file) =>
    checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)!)!),
  )
  const symbols = exported.map((each) => (each.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(each) : each))
  const types = new Set(
    symbols.flatMap((each) => [checker.getDeclaredTypeOfSymbol(each), checker.getTypeOfSymbol(each)]),
  )

  const members = new Map<string, ts.Symbol>()
  for (const type of types) {
    const inner = [...(type.isUnionOrIntersection() ? type.types : []), ...(type.aliasTypeArguments ?? [])]
    if ('target' in type) inner.push(...checker.getTypeArguments(type as ts.TypeReference))
    for (const signature of [...type.getCallSignatures(), ...type.getConstructSignatures()]) {
      const declaration = signature.getDeclaration()
      if (declaration === undefined || !isPublic(declaration) || members.has(placeOf(declaration, '()'))) continue
      members.set(placeOf(declaration, '()'), type.symbol)
      inner.push(signature.getReturnType(), ...signature.parameters.map((each) => checker.getTypeOfSymbol(each)))
    }
    for (const member of type.getProperties()) {
      const [declaration] = member.declarations ?? []
      if (declaration === undefined || !isPublic(declaration) || !/^[a-zA-Z]/.test(member.name)) continue
      if (members.has(placeOf(declaration, member.name))) continue
      members.set(placeOf(declaration, member.name), member)
      inner.push(checker.getTypeOfSymbol(member))
    }
    for (const each of inner) types.add(each)
  }
  return members
}

function placeOf(declaration: ts.Node, name: string): string {
  const file = declaration.getSourceFile()
  const { line } = file.getLineAndCharacterOfPosition(declaration.getStart())
  return `${file.fileName.slice(ROOT.length)}:${line + 1} ${name}`
}

test('each member that a program can reach is on a page, with the words of its comment', () => {
  const wordsOf = (text: string) =>
    text
      .replaceAll(/\]\([^)]*\)/g, '')
      .match(/\w+/g)
      ?.join(' ') ?? ''
  const text = Object.values(pagesIn(REFERENCE)).join('\n')
  const words = ` ${wordsOf(text)} `
  const members = [...reachableMembers()].filter(([place]) => !place.endsWith('()'))
  const missing = members.filter(([, member]) => {
    const [beginning] = member.getDocumentationComment(undefined)
    if (words.includes(` ${member.name} `) && words.includes(wordsOf(beginning?.text ?? ''))) return false
    // A type without a name is written out where it is used.
    const isInline = ts.isTypeLiteralNode(member.declarations![0]!.parent)
    return !isInline || !new RegExp(`\\b${member.name}\\??\`?: `).test(text)
  })
  expect(members.length).toBeGreaterThan(500)
  expect(missing.map(([place]) => place)).toEqual([])
})
