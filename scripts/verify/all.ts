// Runs the scripts of this folder one after another, each in its own process, and prints a summary.
//
//   npm run verify [-- --quick] [--resume] [NAME …] [other flags, which are passed on]
//
// `--quick` passes `--small` to every script; the full sizes take hours. If scripts are named, only those run. `--resume` leaves out
// scripts that have passed with the same flags and the same sources of the product. It does not notice that a script has changed.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { appendFileSync, existsSync, readdirSync, readFileSync } from 'node:fs'
import { join, parse } from 'node:path'
import { ROOT, typescriptCommand } from './lib/verify.ts'

/** The product is built from these files and folders. */
const SOURCES = ['src', 'native', 'binding.gyp', 'package-lock.json', 'rolldown.config.ts']
const FOLDER = join(ROOT, 'scripts/verify')
const PASSED_FILE = join(ROOT, 'build/verified.txt')

const words = process.argv.slice(2).map((word) => (word === '--quick' ? '--small' : word))
const scripts = readdirSync(FOLDER)
  .map((file) => parse(file))
  .filter(({ name, ext }) => ext === '.ts' && name !== 'all')
const named = scripts.filter(({ name }) => words.includes(name))
const flags = words.filter((word) => word !== '--resume' && !named.some(({ name }) => name === word))
if (flags[0]?.startsWith('-') === false) throw new Error(`scripts/verify has no script named ${flags[0]}`)
const isResumed = words.includes('--resume') && existsSync(PASSED_FILE)
const passedBefore = isResumed ? readFileSync(PASSED_FILE, 'utf8').split('\n') : []
const product = productHash()

const allStartedMs = performance.now()
const lines = (named.length > 0 ? named : scripts).map(({ name, base }) => {
  const run = [product, name, ...flags].join(' ')
  if (passedBefore.includes(run)) return `passed   before  ${name}`
  const startedMs = performance.now()
  const [node, ...parameters] = typescriptCommand(join(FOLDER, base), ...flags)
  const { status } = spawnSync(node!, parameters, { stdio: 'inherit' })
  if (status !== 0) process.exitCode = 1
  else if (product !== null) appendFileSync(PASSED_FILE, `${run}\n`)
  return summary(status === 0, startedMs, name)
})
console.log(`\n${lines.join('\n')}\n${summary(process.exitCode !== 1, allStartedMs, 'in all')}`)

function summary(hasPassed: boolean, startedMs: number, name: string): string {
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(0)
  return `${hasPassed ? 'passed' : 'FAILED'}  ${seconds.padStart(5)} s  ${name}`
}

/** The hash is null outside of git, and if the sources differ from the commit. */
function productHash(): string | null {
  const git = (...given: string[]) => spawnSync('git', [...given, '--', ...SOURCES], { cwd: ROOT, encoding: 'utf8' })
  const { status, stdout } = git('ls-tree', 'HEAD')
  if (status !== 0 || git('status', '--porcelain').stdout !== '') return null
  return createHash('sha256').update(stdout).digest('hex').slice(0, 12)
}
