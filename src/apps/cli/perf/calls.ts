// Measures a call of the Node API, on brokers or on an engine. It loads the library as a program would, so that the
// figures are those of a program.
import { mkdtemp, realpath, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Command } from 'commander'
import { formatAddress } from '../../../base/config/listeners.ts'
import { requireFrom } from '../../../base/lib/libraries.ts'
import { installedPackage } from '../../../base/lib/package-folder.ts'
import { TopicLeaders } from '../../../client/routing/topic-leaders.ts'
import { GIVEN_SECURITY } from '../../../client/security.ts'
import type { Engine } from '../../engine/engine.ts'
import type { connect } from '../../node-api/connect.ts'
import type { Log } from '../../node-api/log.ts'
import { integerParser } from '../arguments.ts'
import { isKnown } from '../records/new-topics.ts'
import { reportingErrors, routerOf } from '../remote.ts'
import { InputError, type Terminal } from '../terminal.ts'
import { measure } from './measurement.ts'
import { limited, type PerfOptions, requireUnused } from './options.ts'
import { fillerOf } from './produce-load.ts'

/** The library refuses a send when its memory for unacknowledged records is used up. */
const IN_FLIGHT_BYTES_MAX = 16 << 20
/** Calls that are not acknowledged this long after the end make the run a failure. */
const CLOSE_MS = 5000

export interface CallOptions extends PerfOptions {
  readonly recordBytes: number
  readonly inFlight: number
  readonly partitions?: number
  readonly engine?: string
}

/** The argument counts the calls. */
type Call = (index: number) => Promise<unknown>

export interface CallLoad {
  /** It names what a latency spans. */
  readonly latencyOf: string
  /** Resolves to the call that is measured. `fail` ends the run with an error that no call has. */
  open(log: Log, value: Buffer, fail: (error: unknown) => void): Promise<Call>
}

interface Library {
  (name: 'millrace'): { readonly Engine: typeof Engine }
  (name: 'millrace/client'): { readonly connect: typeof connect }
}

export function withCallOptions(command: Command, inFlight: number): Command {
  return limited(command)
    .option('--record-bytes <bytes>', 'the size of each value', integerParser(0, 64 << 20), 100)
    .option(
      '--in-flight <calls>',
      'calls that are under way at once, up to 16 MiB of values',
      integerParser(1, 100_000),
      inFlight,
    )
    .option('--partitions <count>', 'the partitions of a new topic', integerParser(1, 10_000))
    .option('--engine <folder>', 'use an engine in place of brokers, with temporary data in this folder')
    .option('--force', 'also write to a topic that has had records')
}

export function measureCalls(topic: string, options: CallOptions, terminal: Terminal, load: CallLoad): Promise<void> {
  const { engine, force, recordBytes, records = Number.POSITIVE_INFINITY } = options
  const inFlight = Math.max(1, Math.min(options.inFlight, Math.floor(IN_FLIGHT_BYTES_MAX / recordBytes)))
  return reportingErrors(terminal, async () => {
    if (engine === undefined && !force) await requireNewOrUnused(topic, options, terminal)
    await usingLog(options, terminal, async (log) => {
      const stopped = Promise.withResolvers<void>()
      const value = fillerOf(recordBytes)
      const call = await Promise.race([load.open(log, value, stopped.reject), stopped.promise as Promise<never>])
      await measure(options, terminal, load.latencyOf, new AbortController(), (measurement, ending) => {
        let index = 0
        let left = records
        const lane = async () => {
          while (!ending.signal.aborted && left > 0) {
            const isCounted = measurement.isWarm
            if (isCounted) left--
            const fromMs = performance.now()
            await call(index++)
            if (isCounted) measurement.add(1, recordBytes, performance.now() - fromMs)
          }
        }
        // The end does not wait for a call that hangs.
        ending.signal.addEventListener('abort', () => stopped.resolve())
        const lanes = Promise.all(Array.from({ length: inFlight }, lane))
        return Promise.race([lanes, stopped.promise]).finally(() => ending.abort())
      })
    })
  })
}

async function requireNewOrUnused(topic: string, options: CallOptions, terminal: Terminal): Promise<void> {
  const router = routerOf(options, terminal)
  const leaders = new TopicLeaders(router, topic, 'consumer')
  try {
    if (!(await isKnown(leaders))) return router.notify(`${topic} is a new topic`)
    await leaders.open(() => undefined)
    await requireUnused(leaders)
  } finally {
    router.close()
  }
}

async function usingLog({ bootstrap, engine }: CallOptions, terminal: Terminal, use: (log: Log) => Promise<void>) {
  const library: Library = requireFrom(join(installedPackage().folder, 'package.json'))
  const onNotice = (message: string) => terminal.writeError(`millrace: ${message}`)
  const refuse = ({ code }: NodeJS.ErrnoException) => {
    throw new InputError(`--engine needs a folder that exists and may be written to, which ${engine} is not (${code})`)
  }
  const dir =
    engine === undefined
      ? null
      : await mkdtemp(join(await realpath(engine).catch(refuse), 'millrace-perf-')).catch(refuse)
  try {
    const security = { [GIVEN_SECURITY]: bootstrap[0]!.security }
    const log =
      dir === null
        ? await library('millrace/client').connect({ bootstrap: bootstrap.map(formatAddress), onNotice, ...security })
        : await library('millrace').Engine.open({ dir, onNotice })
    await use(log).catch(async (error) => {
      await log.close({ timeoutMs: CLOSE_MS }).catch(() => undefined)
      throw error
    })
    await log.close({ timeoutMs: CLOSE_MS })
  } catch (cause) {
    // The library has its own copies of the error classes that the command knows.
    throw new InputError((cause as Error).message, { cause })
  } finally {
    if (dir !== null) await rm(dir, { recursive: true })
  }
}
