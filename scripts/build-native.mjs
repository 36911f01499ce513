// Builds the native add-on with node-gyp against the headers of the running Node, without any download.
//
// Package managers call it at each install. It does nothing if the package has an add-on for this machine, or one was
// built since the sources changed, or MILLRACE_NATIVE=off wants none; --force builds all the same. Other systems than
// Linux have no add-on.
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, statSync } from 'node:fs'
import { availableParallelism, totalmem } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { nodeGypProgram } from './node-gyp.mjs'
import { nodeHeaderPrefix } from './node-headers.mjs'

const root = resolve(dirname(fileURLToPath(import.meta.url)), '..')
const addon = join(root, 'build', 'Release', 'millrace.node')

/** A clone builds its own: what it has for packages may be of older sources. */
const isClone = existsSync(join(root, 'src'))

/** An add-on that was packed on a newer system may need libraries that this one lacks. */
async function isBrought() {
  const { prebuiltPath } = await import('../dist/esm/addon-path.js')
  const loading = ['-e', 'require(process.argv[1])', prebuiltPath()]
  return existsSync(prebuiltPath()) && spawnSync(process.execPath, loading).status === 0
}

function isFresh() {
  if (!existsSync(addon)) return false
  const builtAt = statSync(addon).mtimeMs
  const native = join(root, 'native')
  const sources = [
    join(root, 'binding.gyp'),
    ...readdirSync(native, { recursive: true }).map((name) => join(native, name)),
  ]
  return sources.every((file) => statSync(file).mtimeMs < builtAt)
}

async function isNeedless() {
  return process.env.MILLRACE_NATIVE === 'off' || isFresh() || (!isClone && (await isBrought()))
}

/** A container may have many cores and little memory. One compiler took up to 340 MB, so each gets 512. */
function jobCount() {
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY)
  return Math.max(1, Math.min(availableParallelism(), Math.floor(memoryBytes / (512 << 20))))
}

/** Ends the process: what is missing, and how to go on. */
function giveUp(missing) {
  process.stderr.write(`
millrace brings no add-on for this machine (linux-${process.arch}), and could not build one. ${missing}
Then install again. If millrace is installed already: npm rebuild millrace, or with pnpm: pnpm approve-builds
To do without the add-on, which is slow, set MILLRACE_NATIVE=off when you install millrace and when you run it.
`)
  process.exit(1)
}

if (process.platform !== 'linux' || (!process.argv.includes('--force') && (await isNeedless()))) process.exit(0)

const nodeGyp = nodeGypProgram(root)
if (nodeGyp === null) {
  giveUp(`node-gyp is not there. Add it to your project:
  npm install --save-dev node-gyp, or with yarn: yarn add --dev node-gyp`)
}
const build = [nodeGyp, 'rebuild', `--jobs=${jobCount()}`, `--nodedir=${nodeHeaderPrefix()}`, '--loglevel=error']
if (isClone && process.env.CI !== undefined) build.push('--', '-Dstrict=1')
const { status } = spawnSync(process.execPath, build, { cwd: root, stdio: 'inherit' })
if (status !== 0) {
  giveUp(`It needs a C++23 compiler, make and Python 3:
  Debian, Ubuntu:  apt-get install g++ make python3
  Fedora, RHEL:    dnf install gcc-c++ make python3
  Alpine:          apk add g++ make python3 linux-headers`)
}
