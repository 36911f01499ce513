// Makes a clone ready to run and to pack: it builds the add-on and dist/, and links the command into node_modules/.bin,
// where a project that depends on millrace has it too.
//
// npm runs it after an install in the clone, also in that of a git URL, and before it packs. The hook is `postprepare`,
// because npm takes `prepare` in a tarball for an install script. Everything goes to stderr, because `npm pack --json`
// owns stdout.
import { spawnSync } from 'node:child_process'
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { dirname, join } from 'node:path'

const COMMAND = 'dist/cli/millrace.js'
const LINK = 'node_modules/.bin/millrace'

requireNode()
if (existsSync('node_modules')) {
  await import('./build-native.mjs')
  await placeAddon()
  // The bundler lists hundreds of files, so its output is shown only after a failure.
  runQuietly('npm run build:ts')
  linkCommand()
} else {
  // The install runs this script again.
  runQuietly('npm ci --include=dev --dry-run=false')
}

/** An old Node cannot load the TypeScript that has this check for the package, so that is imported only afterwards. */
function requireNode() {
  const [wanted] = /\d+\.\d+/.exec(JSON.parse(readFileSync('package.json', 'utf8')).engines.node)
  if (process.versions.node.localeCompare(wanted, 'en', { numeric: true }) >= 0) return
  console.error(`millrace needs Node ${wanted} or newer, and this is Node ${process.versions.node}`)
  process.exit(1)
}

/**
 * Puts this machine's add-on into prebuilds/, so that the package installs here without a compiler. An add-on of
 * scripts/prebuild.mjs is kept, since it runs on older systems too. Those of older sources are removed.
 */
async function placeAddon() {
  const { isFresh } = await import('../src/apps/cli/addon/compile.ts')
  const { builtPath, prebuiltPath } = await import('../src/base/native/addon-path.ts')
  for (const name of existsSync('prebuilds') ? readdirSync('prebuilds') : []) {
    if (isFresh('.', join('prebuilds', name, 'millrace.node'))) continue
    rmSync(join('prebuilds', name), { recursive: true })
    console.error(`prebuilds/${name} was older than its sources, and is removed: npm run release builds all add-ons`)
  }
  if (process.platform !== 'linux' || !isFresh('.', builtPath()) || existsSync(prebuiltPath())) return
  mkdirSync(dirname(prebuiltPath()), { recursive: true })
  copyFileSync(builtPath(), prebuiltPath())
}

function runQuietly(line) {
  const { status, stdout } = spawnSync(line, { shell: true, stdio: ['ignore', 'pipe', 'inherit'] })
  if (status === 0) return
  writeSync(2, stdout ?? '')
  process.exit(status ?? 1)
}

function linkCommand() {
  mkdirSync('node_modules/.bin', { recursive: true })
  if (process.platform === 'win32') {
    // Windows lets only administrators make links. cmd and PowerShell run the first file, and Git Bash the second.
    writeFileSync(`${LINK}.cmd`, `@node "%~dp0../../${COMMAND}" %*\r\n`)
    writeFileSync(LINK, `#!/bin/sh\nexec node "$(dirname "$0")/../../${COMMAND}" "$@"\n`)
    // `npm start` begins with `exec`, or sh would keep npm's signals from the broker. cmd lacks that word, so it gets a
    // command of that name which runs its arguments.
    writeFileSync('node_modules/.bin/exec.cmd', '@%*\r\n')
  } else {
    rmSync(LINK, { force: true })
    symlinkSync(`../../${COMMAND}`, LINK)
  }
}
