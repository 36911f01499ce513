// An earlier millrace as a peer. `--peers before` is another clone, built, in the folder that MILLRACE_BEFORE names.
// `--peers 30f03356` is a commit of this repository, which is built into the cache. The ratios show what a change
// costs.
//
//   MILLRACE_BEFORE=../before npm run bench:compare -- --peers before --settings default,os --rows 1,6 --pairs 3
//   --output=/tmp/before
import { execFileSync } from 'node:child_process'
import { resolve } from 'node:path'
import { installRelease } from '../../test/verify/lib/releases.ts'
import type { Peer } from '../compare/peer.ts'
import * as millrace from './millrace.ts'

export function isEarlier(name: string): boolean {
  return name === 'before' || /^[0-9a-f]{7,40}$/.test(name)
}

/** Returns the folder of the built millrace of that name. */
export function earlierFolder(name: string): string {
  return name === 'before' ? folderBefore() : installRelease(fullHashOf(name))
}

export function earlierPeer(name: string): Peer {
  const folder = earlierFolder(name)
  return {
    name,
    title: `millrace ${name}`,
    settings: millrace.settings,
    warmUpSecondsMax: millrace.warmUpSecondsMax,
    syncedTopic: millrace.syncedTopic,
    durability: 'the peer here is an earlier millrace, not Kafka',
    install: () => millrace.install(folder),
    start: (options) => millrace.start(options, folder),
  }
}

function folderBefore(): string {
  const folder = process.env.MILLRACE_BEFORE
  if (!folder) throw new Error('MILLRACE_BEFORE is not set: it names the folder of a built clone to compare with')
  return resolve(folder)
}

function fullHashOf(commit: string): string {
  return execFileSync('git', ['rev-parse', '--verify', `${commit}^{commit}`], { encoding: 'utf8' }).trim()
}
