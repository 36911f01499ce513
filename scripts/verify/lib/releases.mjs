// Earlier releases, each built once from this repository's history, in a cache outside the clone.
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('../../..', import.meta.url))

/** The first release of each data format. A release that changes the format adds a line. */
export const RELEASES = [
  { format: 1, commit: '2056d52fae89f0660fa03e86dea11b5c53d359f6' },
  { format: 2, commit: 'ea9eaae5d56f16f6971ea7813b23cd355b179937' },
]

/** Resolves to the folder of the release, ready to run. */
export function installRelease(commit) {
  const folder = join(
    process.env.XDG_CACHE_HOME || join(homedir(), '.cache'),
    'millrace',
    `release-${commit.slice(0, 12)}`,
  )
  if (existsSync(folder)) return folder
  // It is built aside and renamed when whole, so that half a release is never taken for one.
  const partial = `${folder}.${process.pid}`
  try {
    unpackRelease(commit, partial)
    run('npm', ['ci', '--no-audit', '--no-fund'], partial)
    mkdirSync(dirname(folder), { recursive: true })
    // Another script may have been sooner.
    if (!existsSync(folder)) renameSync(partial, folder)
  } finally {
    rmSync(partial, { recursive: true, force: true })
  }
  return folder
}

/** Writes the release's sources, tests and examples to `folder`. */
export function unpackRelease(commit, folder) {
  mkdirSync(folder, { recursive: true })
  const archive = spawnSync('git', ['archive', commit], { cwd: root, maxBuffer: 1 << 30 })
  if (archive.status !== 0)
    throw new Error(`this clone has no commit ${commit}: git fetch --unshallow\n${archive.stderr}`)
  run('tar', ['-x'], folder, archive.stdout)
}

function run(command, parameters, cwd, input) {
  const { status, stdout, stderr } = spawnSync(command, parameters, {
    cwd,
    input,
    encoding: 'utf8',
    maxBuffer: 1 << 28,
  })
  if (status !== 0) throw new Error(`${command} ${parameters.join(' ')} failed:\n${stdout}\n${stderr}`)
}
