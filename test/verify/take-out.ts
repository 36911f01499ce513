// Is each feature one folder? In a copy of the project, its folder and its lines in the lists are deleted. The rest
// must compile, and pass `npm test`. The generated pages of the manual are written anew. Its prose still describes the
// feature, so the two test files that look up the prose's names in the source are left out.
//
//   npm run verify -- take-out [--only NAME] [--keep]
import { cpSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename, join, relative } from 'node:path'
import { run, runToEnd } from '../kit/run.ts'
import { ROOT, verify } from './lib/verify.ts'

/** These are lists too, beside each `features.ts`. A line goes if it has the path of the feature or of its tests. */
const LISTS_OF_PATHS = [
  'rolldown.config.ts',
  'src/README.md',
  'test/quick-tier.json',
  'test/systems/macos.test.ts',
  'test/systems/windows.test.ts',
  'test/tiers/files.ts',
  'test/tiers/left-out.ts',
]
const OF_THE_PROSE = ['test/docs/coverage.test.ts', 'test/docs/extensions.test.ts', 'test/docs/reference.test.ts']
const NOT_COPIED = /^\/(\.git|node_modules|\.cache|dist|build-sanitized)$/

await verify('take-out', { only: { type: 'string' } }, async ({ only }, report) => {
  for (const feature of only?.split(',') ?? readdirSync(join(ROOT, 'src/features'))) {
    const cwd = join(report.directory, feature)
    cpSync(ROOT, cwd, { recursive: true, filter: (path) => !NOT_COPIED.test(`/${relative(ROOT, path)}`) })
    const lineCount = takeOut(feature, cwd)
    // The tidy tests ask git which files there are.
    await runToEnd(['git', 'init', '--quiet'], { cwd })
    writeFileSync(join(cwd, '.git/info/exclude'), 'node_modules\n')
    await runToEnd(['git', 'add', '--all'], { cwd })
    symlinkSync(join(ROOT, 'node_modules'), join(cwd, 'node_modules'))
    await runToEnd(['npm', 'run', 'format'], { cwd })
    await runToEnd(['npm', 'run', 'docs:pages'], { cwd })
    const command = ['npm', 'test', '--', ...OF_THE_PROSE.map((file) => `--exclude=${file}`)]
    const { code, stdout, stderr } = await run(command, { cwd, env: { NO_COLOR: '1' }, timeoutSeconds: 1200 })
    const summary = code === 0 ? /Tests +(.*)/.exec(stdout)?.[1] : `${stdout}${stderr}`.slice(-20_000)
    report.check(code === 0, `without ${feature} and ${lineCount} lines of the source's lists: ${summary}`)
  }
})

/** Returns the number of lines that the lists of the source have lost. */
function takeOut(feature: string, root: string): number {
  for (const folder of [`src/features/${feature}`, `test/features/${feature}`, 'test/features/together'])
    rmSync(join(root, folder), { recursive: true })
  const path = new RegExp(`features/(${feature}|together)/`)
  for (const list of LISTS_OF_PATHS) deleteLines(join(root, list), path)
  // The generated pages may lose the sections that the prose links to.
  for (const page of readdirSync(join(root, 'docs')).filter((file) => file.endsWith('.md'))) {
    const file = join(root, 'docs', page)
    writeFileSync(file, readFileSync(file, 'utf8').replace(/\((settings|metrics)\.md#[\w-]+\)/g, '($1.md)'))
  }
  const name = new RegExp(feature, 'i')
  deleteLines(join(root, 'test/simulation/kinds.ts'), name)
  const files = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
  const lists = files.filter((file) => basename(file) === 'features.ts')
  return lists.reduce((sum, list) => sum + deleteLines(join(root, 'src', list), name), 0)
}

function deleteLines(file: string, pattern: RegExp): number {
  const lines = readFileSync(file, 'utf8').split('\n')
  const kept = lines.filter((line) => !pattern.test(line))
  writeFileSync(file, kept.join('\n'))
  return lines.length - kept.length
}
