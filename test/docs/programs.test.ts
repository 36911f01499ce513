// Every TypeScript example in the manual and in the comments of src/ compiles and runs in a package that depends on
// this one.
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import ts from 'typescript'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { runToEnd } from '../kit/run.ts'
import { PAGES, parseBlocks, ROOT, readPage } from './manual.ts'

/** An example without imports is a fragment, and runs between these two parts. */
const AROUND = [
  `import { Engine } from 'millrace'
const engine = await Engine.open({ dir: './around' })
const topic = await engine.topic('events', { partitions: 4 })
await topic.appendMany(0, [{ value: 'a' }, { value: 'b' }])
`,
  '\nawait engine.close()\n',
]
/** This program must fail to compile, which proves that types are checked. */
const WRONG = `import { Engine } from 'millrace'\nawait Engine.open({ directory: './events' })\n`
const WRONG_REQUIRED = WRONG.replace('await', 'void')
const OPTIONS: ts.CompilerOptions = {
  target: ts.ScriptTarget.ES2023,
  module: ts.ModuleKind.NodeNext,
  moduleResolution: ts.ModuleResolutionKind.NodeNext,
  strict: true,
  skipLibCheck: true,
  types: ['node'],
  typeRoots: [join(ROOT, 'node_modules', '@types')],
}

const sources = readdirSync(join(ROOT, 'src'), { recursive: true, encoding: 'utf8' })
  .filter((path) => /\.(md|ts)$/.test(path))
  .map((path) => `src/${path}`)

const examples = [...PAGES, ...sources].flatMap((path) => {
  const text = path.endsWith('.ts') ? readPage(path).replaceAll(/^ *\* ?/gm, '') : readPage(path)
  return parseBlocks(path, text)
    .filter(({ language }) => language === 'ts')
    .map(({ lines }, index) => {
      const code = lines.join('\n')
      return { name: `${path}, ${index + 1}`, program: /^import /m.test(code) ? code : AROUND.join(code) }
    })
})

let directory: string
const files = examples.map((_, index) => `example-${index}.mts`)

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'millrace-examples-'))
  writeFileSync(join(directory, 'package.json'), '{"name":"reader"}')
  mkdirSync(join(directory, 'node_modules'))
  symlinkSync(ROOT, join(directory, 'node_modules', 'millrace'))
  for (const name of ['pino', 'kafkajs', 'mitata']) {
    symlinkSync(join(ROOT, 'node_modules', name), join(directory, 'node_modules', name))
  }
  for (const [index, { program }] of examples.entries()) writeFileSync(join(directory, files[index]!), program)
})

afterAll(() => rmSync(directory, { recursive: true }))

test('all of them compile, with types for both import and require', () => {
  writeFileSync(join(directory, 'wrong.mts'), WRONG)
  writeFileSync(join(directory, 'wrong.cts'), WRONG_REQUIRED)
  const program = ts.createProgram(
    [...files, 'wrong.mts', 'wrong.cts'].map((file) => join(directory, file)),
    OPTIONS,
  )
  program.emit()
  const problems = ts.getPreEmitDiagnostics(program).map(({ file, messageText }) => {
    const index = files.findIndex((name) => file?.fileName.endsWith(name))
    return `${examples[index]?.name ?? 'the wrong program'}: ${ts.flattenDiagnosticMessageText(messageText, ' ')}`
  })
  const wrong = expect.stringMatching(/^the wrong program: .*'directory' does not exist/)
  expect(problems).toEqual([wrong, wrong])
  expect(examples.length).toBeGreaterThan(5)
})

test.each(examples.map(({ name }, index) => [name, index] as const))('%s runs to its end', async (_, index) => {
  const program = files[index]!.replace('.mts', '.mjs')
  await runToEnd([process.execPath, program], { cwd: directory })
})
