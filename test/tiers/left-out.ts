// The tests of `npm test` that cannot run on another system than Linux, each with its reason. No test skips itself for
// its system: vitest.config.ts applies this list, and the run prints it. On Linux nothing is left out.
import type { TestProject } from 'vitest/node'

type System = 'linux' | 'macos' | 'windows' | 'wine'

export interface Omission {
  /** The path below `test/`. */
  readonly file: string
  /** A part of the name of a test or of its suite. Without it, the file is not even loaded. */
  readonly title?: string
  /** The one row of a `test.each` that is meant. */
  readonly row?: string
  readonly reason: string
  readonly systems: readonly System[]
}

const ELSEWHERE = ['macos', 'windows', 'wine'] as const
const WINDOWS = ['windows', 'wine'] as const

const ADD_ON = { systems: ELSEWHERE, reason: 'it needs the add-on' }
const PROC = { systems: ELSEWHERE, reason: 'it needs /proc' }
const LOOPBACK = { systems: ['macos'], reason: 'macOS has no 127.0.0.2' } as const
const MODES = { systems: WINDOWS, reason: 'files on Windows have no modes' }
const LINKS = { systems: WINDOWS, reason: 'Windows lets only administrators make links' }
const DEVICES = { systems: WINDOWS, reason: 'Windows has no /dev/zero' }
const wine = (reason: string) => ({ systems: ['wine'], reason: `Wine 8 ${reason}` }) as const

export const OMISSIONS: readonly Omission[] = [
  { file: 'base/native/batch.test.ts', ...ADD_ON },
  { file: 'base/native/crc32c.test.ts', ...ADD_ON },
  { file: 'base/native/key-hashes.test.ts', ...ADD_ON },
  { file: 'storage/shard-storage/gradual-removals.test.ts', ...ADD_ON },
  { file: 'base/native/acceptor.test.ts', title: "'add-on'", ...ADD_ON },
  { file: 'base/native/cold-files.test.ts', title: "'add-on'", ...ADD_ON },
  { file: 'base/native/connect.test.ts', title: "'add-on'", ...ADD_ON },
  { file: 'base/native/reactor.test.ts', title: "'add-on'", ...ADD_ON },
  { file: 'base/native/reactor.test.ts', title: 'a connection that is handed to another reactor', ...ADD_ON },
  { file: 'base/lib/directory-lock.test.ts', title: "is not granted while Kafka's lock file is locked", ...ADD_ON },
  { file: 'server/broker/broker-metrics.test.ts', title: 'the standard process metrics', ...PROC },
  { file: 'docs/generated.test.ts', title: 'is current', row: 'docs/metrics.md', ...PROC },

  { file: 'base/native/acceptor.test.ts', title: 'reports which listener a connection came in on', ...LOOPBACK },
  { file: 'base/native/acceptor.test.ts', title: 'binds an ephemeral port, or the requested one', ...LOOPBACK },
  { file: 'server/broker/node-connector.test.ts', title: 'a refused connection counts only', ...LOOPBACK },

  { file: 'apps/cli/bundle.test.ts', title: 'only its owner may read a bundle', ...MODES },
  { file: 'apps/cli/security/tls.test.ts', title: 'only certificates are readable by others', ...MODES },
  { file: 'base/config/security.test.ts', title: 'a variable that has no value, or is not allowed', ...LINKS },
  { file: 'features/tier/chunk-cache.test.ts', systems: WINDOWS, reason: 'its open files keep their folder' },
  { file: 'base/config/settings-file.test.ts', title: 'is not read to its end', ...DEVICES },

  {
    file: 'base/native/reactor.test.ts',
    title: 'small responses to a slow reader arrive in order',
    ...wine('fails a write of more than 1,024 buffers with EMSGSIZE'),
  },
]

export const LEFT_OUT_HERE = leftOutOn(thisSystem())

export function leftOutOn(system: System): Omission[] {
  return OMISSIONS.filter(({ systems }) => systems.includes(system))
}

export function isFileLeftOut(path: string): boolean {
  return LEFT_OUT_HERE.some(({ file, title }) => file === path && title === undefined)
}

/** vitest calls this for each project, and calls the result at the end of the run. */
export function setup(project: TestProject): () => void {
  return () => {
    if (!project.isRootProject()) return
    console.log(`Left out on ${thisSystem()}, by test/tiers/left-out.ts:`)
    for (const { file, title = 'all', row, reason } of LEFT_OUT_HERE) {
      console.log(`  ${file} > ${row === undefined ? title : `${row} ${title}`} (${reason})`)
    }
  }
}

function thisSystem(): System {
  if (process.platform === 'linux') return 'linux'
  if (process.platform !== 'win32') return 'macos'
  // Wine sets this variable for every program.
  return process.env.WINELOADER === undefined ? 'windows' : 'wine'
}
