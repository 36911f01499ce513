// Runs the scripts of this folder, each in its own process, and prints a summary.
//
//   npm run verify [-- --quick] [--resume] [NAME …] [other flags, which are passed on]
//
// `--quick` passes `--small` to every script and runs three at a time; the full sizes run one after another, and take
// hours. If scripts are named, only those run. `--resume` leaves out scripts that have passed with the same flags and
// the same sources of the product. It does not notice that a script has changed.
import { spawn, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { appendFileSync, existsSync, readdirSync, readFileSync } from 'node:fs'
import { join, parse } from 'node:path'
import { ROOT, typescriptCommand } from './lib/verify.ts'

/** The product is built from these files and folders. */
const SOURCES = ['src', 'native', 'binding.gyp', 'package-lock.json', 'rolldown.config.ts']
const FOLDER = join(ROOT, 'test/verify')
const PASSED_FILE = join(ROOT, 'build/verified.txt')
/** These scripts have tight bounds on times, so no other runs beside them. */
const TIMED = [
  'balance',
  'console',
  'failover',
  'hostile',
  'install',
  'key-order',
  'large-cluster',
  'partitions',
  'quotas',
  'recovery-time',
  'replication',
  'secure-hostile',
  'sendfile',
  'test-runners',
  'tiering',
]
/** The other scripts wait for timeouts and disks about a third of their time, so this many fill two cores. */
const LANES = 3

const words = process.argv.slice(2).map((word) => (word === '--quick' ? '--small' : word))
const scripts = readdirSync(FOLDER)
  .map((file) => parse(file))
  .filter(({ name, ext }) => ext === '.ts' && name !== 'all')
const named = scripts.filter(({ name }) => words.includes(name))
const flags = words.filter((word) => word !== '--resume' && !named.some(({ name }) => name === word))
if (flags[0]?.startsWith('-') === false) throw new Error(`test/verify has no script named ${flags[0]}`)
const isResumed = words.includes('--resume') && existsSync(PASSED_FILE)
const passedBefore = isResumed ? readFileSync(PASSED_FILE, 'utf8').split('\n') : []
const product = productHash()

const allStartedMs = performance.now()
const chosen = (named.length > 0 ? named : scripts).map(({ name }) => name)
const paired = flags.includes('--small') ? chosen.filter((name) => !TIMED.includes(name)) : []
const alone = chosen.filter((name) => !paired.includes(name))
const lines = new Map<string, string>()
await Promise.all(Array.from({ length: LANES }, () => runQueue(paired, true)))
await runQueue(alone, false)
console.log(`\n${chosen.map((name) => lines.get(name)).join('\n')}`)
console.log(summary(process.exitCode !== 1, allStartedMs, 'in all'))

/** The output of a script that runs beside another is printed when it has ended. */
async function runQueue(queue: string[], isPaired: boolean): Promise<void> {
  for (let name = queue.shift(); name !== undefined; name = queue.shift()) {
    const run = [product, name, ...flags].join(' ')
    if (passedBefore.includes(run)) {
      lines.set(name, `passed   before  ${name}`)
      continue
    }
    const startedMs = performance.now()
    const [node, ...parameters] = typescriptCommand(join(FOLDER, `${name}.ts`), ...flags)
    const child = spawn(node!, parameters, { stdio: isPaired ? 'pipe' : 'inherit' })
    const output: Buffer[] = []
    for (const stream of [child.stdout, child.stderr]) stream?.on('data', (bytes) => output.push(bytes))
    const [code] = await once(child, 'close')
    process.stdout.write(Buffer.concat(output))
    if (code !== 0) process.exitCode = 1
    else if (product !== null) appendFileSync(PASSED_FILE, `${run}\n`)
    lines.set(name, summary(code === 0, startedMs, name))
  }
}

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
