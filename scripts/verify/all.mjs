// Runs every verify script in order, each in a process of its own, and sums up. Arguments go to all of them.
//
//   npm run verify [-- --small] [--resume] [NAME …]
//
// All of them take hours. If scripts are named, only those run. `--resume` leaves out scripts that have passed with the same
// arguments and the same sources of the product. It does not notice that a script itself has changed.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const SCRIPTS = [
  'simulations',
  'corpus',
  'codecs',
  'odd-batches',
  'kill',
  'kill-at',
  'fail-at',
  'fail-engine',
  'full-disk',
  'full-follower',
  'power-loss',
  'quorum',
  'cluster',
  'failover',
  'churn',
  'cluster-clients',
  'mixed',
  'replication',
  'hosts',
  'grow',
  'rolling',
  'recovery-time',
  'sync-order',
  'sendfile',
  'dump-log',
  'compaction',
  'data-directory',
  'protections',
  'format',
  'releases',
  'transactions',
  'unfinished',
  'transactional-ids',
  'exactly-once',
  'streams',
  'connect',
  'flink',
  'heap',
  'commits',
  'cooperative',
  'slow-group',
  'hostile',
  'same-answers',
  'controller',
  'controller-changes',
  'partitions',
  'many-partitions',
  'descriptors',
  'console',
  'container',
  'container-files',
  'test-runners',
  'monitoring',
  'install',
]
/** The product is built from these files and folders. */
const SOURCES = ['src', 'native', 'binding.gyp', 'package-lock.json', 'rolldown.config.ts']

const passedFile = new URL('../../build/verified.txt', import.meta.url)
const isResumed = process.argv.includes('--resume')
const passedBefore = isResumed && existsSync(passedFile) ? readFileSync(passedFile, 'utf8').split('\n') : []
const named = SCRIPTS.filter((name) => process.argv.includes(name))
const words = process.argv.slice(2).filter((word) => word !== '--resume' && !named.includes(word))
const product = productHash()

const lines = (named.length > 0 ? named : SCRIPTS).map((name) => {
  const run = [product, name, ...words].join(' ')
  if (passedBefore.includes(run)) return `passed   before  ${name}`
  const script = fileURLToPath(new URL(`./${name}.mjs`, import.meta.url))
  const begunAt = performance.now()
  const { status } = spawnSync(process.execPath, [script, ...words], { stdio: 'inherit' })
  if (status !== 0) process.exitCode = 1
  else if (product !== null) appendFileSync(passedFile, `${run}\n`)
  const seconds = ((performance.now() - begunAt) / 1000).toFixed(0)
  return `${status === 0 ? 'passed' : 'FAILED'}  ${seconds.padStart(5)} s  ${name}`
})
console.log(`\n${lines.join('\n')}`)

/** The hash is null outside of git, and if the sources differ from the commit. */
function productHash() {
  const cwd = new URL('../..', import.meta.url)
  const git = (...given) => spawnSync('git', [...given, '--', ...SOURCES], { cwd, encoding: 'utf8' })
  const { status, stdout } = git('ls-tree', 'HEAD')
  if (status !== 0 || git('status', '--porcelain').stdout !== '') return null
  return createHash('sha256').update(stdout).digest('hex').slice(0, 12)
}
