// Does the package install in seconds where there is no compiler, and work then? Package managers that run no scripts of packages are among
// them. Records are written and read, the broker is killed and started again.
//
//   node scripts/verify/install.mjs [--only npm,pnpm,yarn,arm64,musl]     needs what scripts/prebuild.mjs needs
//     --packed millrace-0.1.0.tgz     this package; else it makes one
//
// arm64 runs under emulation, and so takes minutes: apt-get install qemu-user-static libstdc++6-arm64-cross.
// musl needs the package of that name from Debian 13 or later.
import { existsSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { install as installed } from '../clients/lib/cache.mjs'
import { nodeProgram, npmPackages } from '../clients/lib/node-programs.mjs'
import { pythonNode } from './install/python-node.mjs'
import { tryOut } from './install/try-out.mjs'
import { runToEnd } from './lib/process.mjs'
import { verify } from './lib/verify.mjs'

const SECONDS_MAX = 10
const NODES = ['20.20.2', '22.24.0', '24.23.0']
const NEWEST = NODES.at(-1)
/** What a shell script of a package manager may call. There is no compiler, no make, no Python. */
const TOOLS = ['timeout', 'sh', 'bash', 'env', 'uname', 'tar', 'gzip', 'sed', 'dirname', 'basename', 'cat', 'ldd']
const root = fileURLToPath(new URL('../..', import.meta.url))

const MANAGERS = {
  npm: (bin, packed) => [join(bin, 'npm', 'bin', 'npm-cli.js'), 'install', '--no-audit', '--no-fund', packed],
  pnpm: (bin, packed) => [join(bin, 'pnpm', 'bin', 'pnpm.cjs'), 'add', packed],
  yarn: (bin, packed) => [join(bin, 'yarn', 'bin', 'yarn.js'), 'add', `file:${packed}`, '--non-interactive'],
}

const OPTIONS = { only: { type: 'string', default: 'npm,pnpm,yarn,arm64,musl' }, packed: { type: 'string' } }

await verify('install', OPTIONS, async (given, report) => {
  const { directory, say, check } = report
  const only = given.only.split(',')
  const packed = given.packed === undefined ? await pack(directory, only) : resolve(given.packed)
  const bin = join(
    npmPackages('package-managers-1', { npm: '11.21.3', pnpm: '10.34.10', yarn: '1.22.22' }),
    'node_modules',
  )
  const tools = join(directory, 'tools')
  mkdirSync(tools)
  for (const tool of TOOLS) symlinkSync(installed(['sh', '-c', `command -v ${tool}`]).trim(), join(tools, tool))
  for (const manager of Object.keys(MANAGERS).filter((each) => only.includes(each))) {
    for (const version of given.small ? [NEWEST] : NODES) {
      const node = nodeProgram(version)
      const project = projectIn(directory, `${manager}-${version}`)
      // Both have to find this Node, not the one that runs this script.
      const path = join(project, '..', `${manager}-${version}-bin`)
      mkdirSync(path)
      symlinkSync(node, join(path, 'node'))
      const env = { PATH: `${path}:${tools}`, ...emptyCaches(`${project}-caches`) }
      const startedAt = performance.now()
      await runToEnd([node, ...MANAGERS[manager](bin, packed)], { cwd: project, env })
      const seconds = (performance.now() - startedAt) / 1000
      check(seconds < SECONDS_MAX, `${manager} on Node ${version}: installed in ${seconds.toFixed(1)} s`)
      await tryOut(report, `${manager} on Node ${version}`, [node], project)
    }
  }
  if (only.includes('musl')) {
    const project = await foreignProject(directory, bin, packed, 'musl', ['--libc=musl'])
    await tryOut(report, 'musl', pythonNode('musllinux_1_2_x86_64'), project)
  }
  if (only.includes('arm64')) {
    const project = await foreignProject(directory, bin, packed, 'arm64', ['--cpu=arm64'])
    const emulated = ['qemu-aarch64-static', '-L', '/usr/aarch64-linux-gnu', nodeProgram(NEWEST, 'linux-arm64')]
    if (existsSync('/usr/aarch64-linux-gnu/lib')) await tryOut(report, 'arm64', emulated, project)
    else say('arm64 needs: apt-get install qemu-user-static libstdc++6-arm64-cross')
  }
})

async function pack(directory, only) {
  const needed = ['linux-x64-glibc']
  if (only.includes('musl')) needed.push('linux-x64-musl')
  if (only.includes('arm64')) needed.push('linux-arm64-glibc')
  const missing = needed.filter((name) => !existsSync(join(root, 'prebuilds', name)))
  if (missing.length > 0) {
    await runToEnd([process.execPath, join(root, 'scripts', 'prebuild.mjs'), ...missing], { secondsMax: 3000 })
  }
  await runToEnd(['npm', 'pack', '--pack-destination', directory], { cwd: root, secondsMax: 600 })
  return resolve(
    directory,
    readdirSync(directory).find((name) => name.endsWith('.tgz')),
  )
}

/** As on the first install of all. */
function emptyCaches(folder) {
  return { npm_config_cache: folder, YARN_CACHE_FOLDER: folder, XDG_CACHE_HOME: folder, XDG_DATA_HOME: folder }
}

/** For another machine than this one. */
async function foreignProject(directory, bin, packed, name, options) {
  const project = projectIn(directory, name)
  await runToEnd([process.execPath, ...MANAGERS.npm(bin, packed), '--ignore-scripts', '--os=linux', ...options], {
    cwd: project,
  })
  return project
}

function projectIn(directory, name) {
  const project = join(directory, name)
  mkdirSync(project)
  writeFileSync(join(project, 'package.json'), '{ "name": "project", "private": true }\n')
  return project
}
