// Compiles the add-on from the package's sources, with node-gyp.
//
// The work is done on a copy in the temporary directory. So a failure leaves the former add-on as it is, and make
// never meets a package manager's links and archives.
import { spawnSync } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempDisposableSync, readdirSync, renameSync, statSync } from 'node:fs'
import { createRequire } from 'node:module'
import { availableParallelism, tmpdir, totalmem } from 'node:os'
import { dirname, join } from 'node:path'
import { nodeGypCommand, nodeHeaderPrefix } from './tools.ts'

/** A container may have many cores and little memory. One compiler took up to 340 MB. */
const JOB_BYTES = 512 << 20

const NEEDS_COMPILER = `The add-on could not be compiled. It needs a C++23 compiler, make and Python 3:
  Debian, Ubuntu:  apt-get install g++ make python3
  Fedora, RHEL:    dnf install gcc-c++ libstdc++-static make python3
  Alpine:          apk add g++ make python3 linux-headers
To do without the add-on, which is slow, set MILLRACE_NATIVE=off.`

interface CompileOptions {
  /** More arguments of node-gyp. */
  readonly flags?: readonly string[]
  readonly environment?: NodeJS.ProcessEnv
}

/** `folder` is the package's. The compiler's output goes to stderr. An error says what is missing. */
export function compileAddon(folder: string, target: string, { flags = [], environment }: CompileOptions = {}): void {
  const [program, ...script] = nodeGypCommand(folder)
  const rebuild = ['rebuild', `--jobs=${jobCount()}`, `--nodedir=${nodeHeaderPrefix()}`, '--loglevel=error', ...flags]
  // A folder that cannot be written is found before the minute of compiling.
  mkdirSync(dirname(target), { recursive: true })
  using beside = mkdtempDisposableSync(`${target}-`)
  using work = mkdtempDisposableSync(join(tmpdir(), 'millrace-build-'))
  copyFiles(join(folder, 'native'), work.path)
  const headers = dirname(createRequire(join(folder, 'package.json')).resolve('node-addon-api/napi.h'))
  copyFiles(headers, join(work.path, 'node-addon-api'))

  const env = { ...process.env, ...environment }
  const { status } = spawnSync(program!, [...script, ...rebuild], { cwd: work.path, env, stdio: ['ignore', 2, 2] })
  if (status !== 0) throw new Error(NEEDS_COMPILER)
  // A running broker has the former file mapped, so that one is replaced and never overwritten.
  copyFileSync(join(work.path, 'build/Release/millrace.node'), join(beside.path, 'new'))
  renameSync(join(beside.path, 'new'), target)
}

/** Whether the add-on at `path` exists, and is newer than every source of the package in `folder`. */
export function isFresh(folder: string, path: string): boolean {
  const builtMs = statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0
  const sources = readdirSync(join(folder, 'native'), { recursive: true, encoding: 'utf8' })
  return sources.every((name) => statSync(join(folder, 'native', name)).mtimeMs <= builtMs)
}

/** `cpSync` cannot read Yarn's archives. */
function copyFiles(from: string, to: string): void {
  mkdirSync(to, { recursive: true })
  for (const name of readdirSync(from)) {
    const copy = statSync(join(from, name)).isDirectory() ? copyFiles : copyFileSync
    copy(join(from, name), join(to, name))
  }
}

function jobCount(): number {
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY)
  return Math.max(1, Math.min(availableParallelism(), Math.floor(memoryBytes / JOB_BYTES)))
}
