// Runs Node's own build for Windows under Wine, which has Windows's rules for open files and for letter case, but is
// not Windows. It installs a fresh clone of HEAD in cmd, and then plays these parts:
//
//   clone       `npm start`, the command, and the README's first steps, twice in one directory
//   package     both packing scripts, and then the same steps and the vitest example in a project with the package
//   rules       the rules for files that the kit's likeness of Windows imposes
//   scenarios   the scenarios of the protocol, and those that change files
//   engine      the engine across a kill
//   test        `npm test`
//
//   npm run verify -- wine [--only clone,engine] [--keep]     needs Wine, MinGW's linker and npm's registry
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import manifest from '../../package.json' with { type: 'json' }
import { parseBlocks } from '../docs/manual.ts'
import { freePort } from '../kit/ports.ts'
import { runToEnd } from '../kit/run.ts'
import { UNDER_WINE } from '../systems/file-rules.ts'
import { TEST_FILES, TEST_FOLDER } from '../tiers/files.ts'
import { runParts } from './lib/parts.ts'
import { type Report, ROOT, requirePrograms, verify } from './lib/verify.ts'
import { LINKER, Windows } from './wine/windows.ts'

/** cmd's form of the README's `export PATH=…`. */
const SET_PATH = 'set PATH=%CD%\\node_modules\\.bin;%PATH%'
const FIRST_STEPS = parseBlocks('README.md').filter(({ heading }) => heading === 'First steps')
const RECORDS = FIRST_STEPS.find(({ output }) => output !== undefined)!
const PROGRAMS = FIRST_STEPS.filter(({ language }) => language === 'ts')
const ON_FILES = ['compaction', 'files', 'restart', 'retention'].map((name) => `scenarios/${name}.test.ts`)
const OF_THE_PROTOCOL = TEST_FILES.filter(
  (path) => path.startsWith('scenarios/') && readFileSync(join(TEST_FOLDER, path), 'utf8').includes('inEveryWorld('),
)

await verify('wine', { only: { type: 'string' } }, async ({ only }, report) => {
  requirePrograms('wine', 'wineserver', LINKER, 'git')
  const windows = await Windows.start(join(report.directory, 'windows'))
  // Many homes on Windows have a space in their path.
  const clone = join(windows.drive, 'my clone')
  // This is the default of Git for Windows. That program is missing here, so the tests get a folder without a history.
  await runToEnd(['git', 'clone', '--quiet', '--config', 'core.autocrlf=true', ROOT, clone])
  rmSync(join(clone, '.git'), { recursive: true })
  await windows.type(clone, ['npm ci'])
  report.say('npm ci')

  await runParts(
    {
      clone: (part) => takeFirstSteps(clone, 'npm start -- -o', part),
      package: usePackage,
      rules: compareRules,
      scenarios: (part) => runTests(clone, `npx vitest run ${[...OF_THE_PROTOCOL, ...ON_FILES].join(' ')}`, part),
      engine: (part) => runTests(clone, 'npx vitest run test/apps/engine/processes.test.ts -t "kill -9"', part),
      test: testClone,
    },
    only,
    report,
  )
  windows.end()

  async function compareRules({ check }: Report): Promise<void> {
    mkdirSync(join(windows.drive, 'rules'))
    const output = await windows.type(clone, ['node test/systems/file-rules.mjs C:\\rules'])
    check(isDeepStrictEqual(JSON.parse(output), UNDER_WINE), `the rules for files are those of the likeness: ${output}`)
  }

  async function testClone(part: Report): Promise<void> {
    await runTests(clone, 'npm test', part)
    // The cmd of Wine 8 goes on after a failure before `&&`, so `npm test` has told only of its last step.
    for (const line of manifest.scripts.check.split(' && ')) await windows.type(clone, [SET_PATH, line])
    part.say('types and lint')
  }

  async function usePackage(part: Report): Promise<void> {
    const project = join(windows.drive, 'my project')
    await windows.type(clone, ['npm pack'])
    await windows.type(clone, ['npm run pack:client'])
    part.check(existsSync(join(clone, `millrace-client-${manifest.version}.tgz`)), 'the client is packed')

    mkdirSync(project)
    writeFileSync(join(project, 'package.json'), '{ "name": "project", "private": true, "type": "module" }\n')
    const { vitest, kafkajs } = manifest.devDependencies
    await windows.type(project, [`npm install "../my clone/millrace-${manifest.version}.tgz"`])
    await windows.type(project, [`npm install vitest@${vitest} kafkajs@${kafkajs}`])
    await takeFirstSteps(project, 'millrace start -o', part)
    cpSync(join(project, 'node_modules/millrace/examples/vitest'), project, { recursive: true })
    await runTests(project, 'npx vitest run', part)
  }

  /** `start` takes a setting. The second round finds the files of the first, whose broker was killed. */
  async function takeFirstSteps(cwd: string, start: string, { check }: Report): Promise<void> {
    const address = `127.0.0.1:${await freePort()}`
    const terminal = [SET_PATH, `set MILLRACE_BOOTSTRAP=${address}`]
    for (const round of [1, 2]) {
      await windows.serve(cwd, [SET_PATH, `${start} listeners=PLAINTEXT://${address}`], /listening on/)
      let output = ''
      for (const line of RECORDS.lines) output = await windows.type(cwd, [...terminal, withoutPrintf(line, cwd)])
      check(output.endsWith(`${RECORDS.output}\n`.repeat(round)), `round ${round}: the command prints the records`)
      for (const { lines } of PROGRAMS) {
        writeFileSync(join(cwd, 'first.mjs'), `${lines.join('\n')}\n`)
        await windows.type(cwd, ['node first.mjs'])
      }
      rmSync(join(cwd, 'first.mjs'))
      check(PROGRAMS.length > 0, `round ${round}: the README's ${PROGRAMS.length} programs exit with 0`)
      windows.end()
    }
  }

  async function runTests(cwd: string, line: string, { check, say }: Report): Promise<void> {
    const output = await windows.type(cwd, [line])
    say(/Test Files .*/.exec(output)?.[0] ?? output)
    const summary = /Tests +\d+ passed.*/.exec(output)?.[0]
    check(summary !== undefined, summary ?? 'no test has run')
  }
})

/** cmd has no `printf`, so its text goes through a file, with the line ends of Windows. */
function withoutPrintf(line: string, cwd: string): string {
  return line.replace(/^printf '([^']*)'/, (_, text: string) => {
    writeFileSync(join(cwd, 'input.txt'), text.replaceAll('\\n', '\r\n'))
    return 'type input.txt'
  })
}
