// Builds the add-on for the common platforms into prebuilds/, which `npm pack` includes in the package.
//
//   npm run build:prebuilt -- [linux-x64-glibc …]     needs Linux, make, Python 3 with pip, and some minutes
//
// Zig cross-compiles against the C library of each platform, in a chosen version. With Node-API one binary serves every
// version of Node.js.
import { dirname, join, resolve } from 'node:path'
import { compileAddon } from '../src/apps/cli/addon/compile.ts'
import { cached, install } from '../test/kit/cache.ts'

const ZIG_VERSION = '0.17.1'
/** Node 26 runs on no older glibc. */
const TARGETS = {
  'linux-x64-glibc': 'x86_64-linux-gnu.2.28',
  'linux-arm64-glibc': 'aarch64-linux-gnu.2.28',
  'linux-x64-musl': 'x86_64-linux-musl',
  'linux-arm64-musl': 'aarch64-linux-musl',
}

if (process.platform !== 'linux') {
  console.error('millrace: only Linux builds the add-ons. `npm pack` writes a package without them.')
  process.exit(1)
}

const root = resolve(import.meta.dirname, '..')
const chosen = process.argv.slice(2)
for (const name of chosen.length > 0 ? chosen : Object.keys(TARGETS)) build(name)

function build(name) {
  const compiler = `${zig()} c++ -target ${TARGETS[name]}`
  compileAddon(root, join(root, 'prebuilds', name, 'millrace.node'), {
    flags: [`--arch=${name.split('-')[1]}`, '--', '-Dzig=1'],
    environment: {
      CC: compiler,
      CXX: compiler,
      LINK: `${compiler} -s`,
      ZIG_GLOBAL_CACHE_DIR: join(dirname(zig()), 'cache'),
    },
  })
  console.log(`prebuilds/${name}/millrace.node`)
}

function zig() {
  const folder = cached(`zig-${ZIG_VERSION}`, (empty) => {
    install(['python3', '-m', 'pip', 'install', '--quiet', '--no-deps', '--target', empty, `ziglang==${ZIG_VERSION}`])
  })
  return join(folder, 'ziglang', 'zig')
}
