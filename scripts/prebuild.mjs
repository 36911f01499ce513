// Builds the add-on for the common platforms into prebuilds/, which `npm pack` includes in the package.
//
//   npm run build:prebuilt -- [linux-x64-glibc …]     needs make, Python 3 with pip, and some minutes the first time
//
// Zig cross-compiles against the C library of each platform, in a chosen version. With Node-API one binary serves every
// version of Node.js.
import { spawnSync } from 'node:child_process'
import { copyFileSync, cpSync, mkdirSync, rmSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { cached, install } from '../test/kit/cache.ts'
import { nodeGypProgram } from './node-gyp.mjs'
import { nodeHeaderPrefix } from './node-headers.mjs'

const ZIG_VERSION = '0.17.1'
/** Node 26 runs on no older glibc. */
const TARGETS = {
  'linux-x64-glibc': 'x86_64-linux-gnu.2.28',
  'linux-arm64-glibc': 'aarch64-linux-gnu.2.28',
  'linux-x64-musl': 'x86_64-linux-musl',
  'linux-arm64-musl': 'aarch64-linux-musl',
}

const root = resolve(dirname(fileURLToPath(import.meta.url)), '..')
const nodeGyp = nodeGypProgram(root)
const chosen = process.argv.slice(2)
for (const name of chosen.length > 0 ? chosen : Object.keys(TARGETS)) build(name)

function build(name) {
  // The work is done outside build/, which every build of the local add-on empties.
  const work = join(root, 'prebuilds', 'work')
  rmSync(work, { recursive: true, force: true })
  cpSync(join(root, 'native'), join(work, 'native'), { recursive: true })
  copyFileSync(join(root, 'binding.gyp'), join(work, 'binding.gyp'))
  const compiler = `${zig()} c++ -target ${TARGETS[name]}`
  const architecture = name.split('-')[1]
  const command = [
    nodeGyp,
    'rebuild',
    `--nodedir=${nodeHeaderPrefix()}`,
    `--arch=${architecture}`,
    '--jobs=max',
    '--loglevel=error',
  ]
  const { status } = spawnSync(process.execPath, command, {
    cwd: work,
    stdio: 'inherit',
    env: {
      ...process.env,
      CC: compiler,
      CXX: compiler,
      LINK: `${compiler} -s`,
      ZIG_GLOBAL_CACHE_DIR: join(dirname(zig()), 'cache'),
    },
  })
  if (status !== 0) process.exit(1)
  const folder = join(root, 'prebuilds', name)
  mkdirSync(folder, { recursive: true })
  copyFileSync(join(work, 'build', 'Release', 'millrace.node'), join(folder, 'millrace.node'))
  rmSync(work, { recursive: true })
  console.log(`prebuilds/${name}/millrace.node`)
}

function zig() {
  const folder = cached(`zig-${ZIG_VERSION}`, (empty) => {
    install(['python3', '-m', 'pip', 'install', '--quiet', '--no-deps', '--target', empty, `ziglang==${ZIG_VERSION}`])
  })
  return join(folder, 'ziglang', 'zig')
}
