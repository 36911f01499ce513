// Runs before `npm pack`: puts this machine's add-on into prebuilds/, so that the package installs here without a
// compiler. An add-on of scripts/prebuild.mjs is kept, since it runs on older systems too. Those of older sources are
// removed.
//
// Everything goes to stderr, because `npm pack --json` owns stdout.
import { execFileSync } from 'node:child_process'
import { copyFileSync, existsSync, mkdirSync, readdirSync, rmSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'

const run = (program, ...parameters) => execFileSync(program, parameters, { stdio: ['ignore', 2, 2] })
const changedMs = (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0

if (!existsSync('node_modules'))
  run(process.execPath, process.env.npm_execpath, 'ci', '--include=dev', '--dry-run=false')
const sourcesMs = Math.max(
  changedMs('binding.gyp'),
  ...readdirSync('native', { recursive: true }).map((name) => changedMs(join('native', name))),
)
for (const name of existsSync('prebuilds') ? readdirSync('prebuilds') : []) {
  if (changedMs(join('prebuilds', name, 'millrace.node')) >= sourcesMs) continue
  rmSync(join('prebuilds', name), { recursive: true })
  console.error(`prebuilds/${name} was older than its sources, and is left out: npm run release builds all add-ons`)
}
if (process.platform === 'linux' && process.env.MILLRACE_NATIVE !== 'off') {
  const { prebuiltPath } = await import('../src/base/native/addon-path.ts')
  if (!existsSync(prebuiltPath())) {
    run(process.execPath, 'scripts/build-native.mjs')
    mkdirSync(dirname(prebuiltPath()), { recursive: true })
    copyFileSync('build/Release/millrace.node', prebuiltPath())
  }
}
