// Redis streams: XADD with an append-only file, from Debian's redis-server and its redis-benchmark.
//
// The rows that it does not run need batches, or a consumer that redis-benchmark lacks. A stream also stays in memory
// whole.

import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { freePorts } from '../../test/kit/ports.ts'
import { runToEnd } from '../../test/kit/run.ts'
import { debianPackages } from '../compare/debian.ts'
import type { SimpleLoad, StartOptions } from '../compare/peer.ts'
import { type Server, ServerProcesses } from '../compare/server.ts'

const READY_TIMEOUT_MS = 30_000
/** A trial estimates the rate, with this many requests per connection and at least `TRIAL_REQUESTS_MIN` in all. */
const TRIAL_REQUESTS = 50
const TRIAL_REQUESTS_MIN = 500
const SECONDS_MAX = 300

/** There is nothing to tune on two cores: `io-threads` needs more. */
export const settings = { default: {}, tuned: {} }

export const name = 'redis'
export const title = 'Redis streams'
export const rows = [5, 9, 10, 17]
export const durability = 'Redis: append-only file, written before the response; rows 9 and 10 with appendfsync always'
export const warmUpSecondsMax = 3

export function install() {
  return run('redis-server', ['--version']).split(' malloc')[0]!
}

export async function start({ directory }: StartOptions) {
  const [port] = await freePorts(1)
  const all = { appendonly: 'yes', appendfsync: 'everysec', save: '' }
  const given = { port, bind: '127.0.0.1', dir: directory, daemonize: 'no', ...all }
  const server = new ServerProcesses({
    name: title,
    directory,
    ports: [port!],
    settings: { version: install(), ...all },
    commands: [[program('redis-server'), ...Object.entries(given).flatMap(([key, value]) => [`--${key}`, `${value}`])]],
    environment: environment(),
  })
  return server.ready(() => call(server, 'PING') === 'PONG', READY_TIMEOUT_MS)
}

/** The first record creates a stream. The fsync is a setting of the server. */
export async function createTopic(server: Server, _stream: string, isSynced: boolean) {
  call(server, 'CONFIG', 'SET', 'appendfsync', isSynced ? 'always' : 'everysec')
}

export async function deleteTopic(server: Server) {
  call(server, 'FLUSHALL')
}

/** Sends requests of one record, `inflight` of them pipelined on each connection. */
export async function load(
  server: Server,
  { topic, partitions, connections, inflight, recordBytes, seconds }: SimpleLoad,
) {
  const benchmark = async (requests: number) => {
    const shape = ['-c', `${connections}`, '-P', `${inflight}`, '-n', `${requests}`, '-r', `${partitions}`]
    const command = ['XADD', `${topic}:__rand_int__`, '*', 'f', 'x'.repeat(recordBytes)]
    const address = ['-h', '127.0.0.1', '-p', `${server.ports[0]}`]
    const words = [program('redis-benchmark'), ...address, ...shape, '--csv', '--precision', '3', ...command]
    const output = await runToEnd(words, { env: environment(), timeoutSeconds: SECONDS_MAX })
    // The last line is "XADD …","rate","average","least","p50","p95","p99","greatest".
    const cells = output
      .trim()
      .split('\n')
      .at(-1)!
      .match(/"([^"]*)"/g)!
    const at = (index: number) => Number(cells[index]!.slice(1, -1))
    return { requests, seconds: requests / at(1), latencyMs: { p50: at(4), p99: at(6), p999: Number.NaN, max: at(7) } }
  }
  const trial = await benchmark(Math.max(TRIAL_REQUESTS_MIN, TRIAL_REQUESTS * connections))
  const measured = await benchmark(Math.ceil((trial.requests / trial.seconds) * seconds))
  const requests = trial.requests + measured.requests
  return {
    ...measured,
    seconds: trial.seconds + measured.seconds,
    requests,
    records: requests,
    bytes: requests * recordBytes,
  }
}

function call({ ports }: Server, ...words: string[]) {
  return run('redis-cli', ['-h', '127.0.0.1', '-p', `${ports[0]}`, ...words]).trim()
}

function run(tool: string, words: string[]) {
  const env = { ...process.env, ...environment() }
  return spawnSync(program(tool), words, { encoding: 'utf8', env, timeout: 60_000 }).stdout
}

function program(tool: string) {
  return join(folder(), 'usr', 'bin', tool)
}

function environment() {
  return { LD_LIBRARY_PATH: join(folder(), 'usr', 'lib', 'x86_64-linux-gnu') }
}

function folder() {
  return debianPackages('redis-server', ['redis-server', 'redis-tools', 'libjemalloc2', 'liblzf1'])
}
