// Lists the releases, and builds one from this repository's history into the cache.
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { CACHE, install } from '../../kit/cache.ts'
import { ROOT } from './verify.ts'

/** This build must open the data of all of them. The oldest comes first. */
export const RELEASES = [
  { version: '0.1.0', format: 1, commit: '2056d52fae89f0660fa03e86dea11b5c53d359f6' },
  { version: '0.1.0', format: 2, commit: 'ea9eaae5d56f16f6971ea7813b23cd355b179937' },
  { version: '0.2.0', format: 3, commit: '927864c94d5974a1ee643613976b30b37a12a27d' },
  { version: '0.3.0', format: 4, commit: '30f03356be25fd0292feaa3595857e09137ed3b6' },
  { version: '0.4.0', format: 5, commit: '8896dcfe037c078a706ae0c68b76753e169e06d2' },
  { version: '0.5.0', format: 5, commit: '8825654b22217490962b600f87bd6dc7375a5078' },
  { version: '0.6.0', format: 5, commit: 'ec98e24f4012a21acdf3c6c9d6623c687b6b4cd3' },
] as const

export type Release = (typeof RELEASES)[number]

/** Its programs must run on this build, and its clusters must be upgraded while they serve. */
export const LAST_RELEASE = RELEASES.at(-1)!

/** The commit may be shortened, as in the changelog. */
export function releaseOf(commit: string): Release {
  const release = RELEASES.find((each) => each.commit.startsWith(commit))
  if (release === undefined) throw new Error(`no release has the commit ${commit}`)
  return release
}

/** Returns the folder of the built release. */
export function installRelease(commit: string): string {
  const folder = join(CACHE, `release-${commit.slice(0, 12)}`)
  if (existsSync(folder)) return folder
  // The rename makes a release appear complete or not at all.
  const partial = `${folder}.${process.pid}`
  try {
    unpackRelease(commit, partial)
    install(['npm', 'ci', '--no-audit', '--no-fund'], { cwd: partial })
    // Another script may have finished first.
    if (!existsSync(folder)) renameSync(partial, folder)
  } finally {
    rmSync(partial, { recursive: true, force: true })
  }
  return folder
}

/** Writes the release's sources, tests and examples to `folder`. */
export function unpackRelease(commit: string, folder: string): void {
  mkdirSync(folder, { recursive: true })
  const { status, stdout, stderr } = spawnSync('git', ['archive', commit], { cwd: ROOT, maxBuffer: 1 << 30 })
  if (status !== 0) throw new Error(`this clone has no commit ${commit}: git fetch --unshallow\n${stderr}`)
  install(['tar', '-x'], { cwd: folder, input: stdout })
}
