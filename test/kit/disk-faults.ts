// Injects disk faults into a broker that is started with `environment`, by preloading disk-faults.c. At the n-th system
// call that changes its files, the call fails, the broker is killed or suspended, or its file system has a power cut.
import { execFileSync } from 'node:child_process'
import { openSync, readSync, writeFileSync, writeSync } from 'node:fs'
import { constants } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Environment } from './run.ts'

/** The kinds of call that a fault can hit. `sync` is an fsync of a file or a directory. */
export const CALLS = { create: 1, write: 2, sync: 4, rename: 8, remove: 16, truncate: 32, directory: 64 }
export type Call = keyof typeof CALLS
export const ALL_CALLS = Object.keys(CALLS) as Call[]
const ACTIONS = { kill: -1, 'cut-power': -2, stop: -3, delay: -4, ...constants.errno }

export interface Fault {
  /** The name of an errno, or 'kill', 'stop', 'delay' or 'cut-power'. */
  readonly action: keyof typeof ACTIONS
  readonly calls?: readonly Call[]
  /** Only files whose path below the root matches this pattern count. */
  readonly path?: string
  /** The fault hits the n-th matching call from now on. */
  readonly nth?: number
  /** Half of a write is carried out first. */
  readonly half?: boolean
  /** All later calls fail too. */
  readonly lasting?: boolean
  /** Only writes to the beginning of a file count. */
  readonly first?: boolean
  /** The power cut comes this long after the call has begun, and a delay lasts as long. */
  readonly delayMicros?: number
}

/** A full disk fails every call that needs space, until the fault is disarmed. */
export const FULL_DISK: Fault = {
  action: 'ENOSPC',
  calls: ['create', 'write', 'rename', 'directory'],
  lasting: true,
  half: true,
}

/** The byte offsets in `struct Plan`. */
const COUNTDOWN = 4
const HIT = 20
const RETRIED_SYNCS = 24
const COUNTED = 28
const PATTERN = 32
const HIT_PATH = 256
const PLAN_BYTES = 512

/** The file that this process shares with the preloaded library. */
export class FaultPlan {
  readonly #file: number

  /** A process that injects faults into itself passes its `MILLRACE_FAULTS`. */
  constructor(path: string) {
    this.#file = openSync(path, 'r+')
  }

  arm({ action, calls = ALL_CALLS, path = '', nth = 1, half, lasting, first, delayMicros = 0 }: Fault): void {
    this.disarm()
    const bytes = Buffer.alloc(PLAN_BYTES)
    bytes.writeInt32LE(nth, COUNTDOWN)
    bytes.writeInt32LE(ACTIONS[action], 8)
    bytes.writeUInt32LE((half ? 1 : 0) | (lasting ? 2 : 0) | (first ? 4 : 0), 12)
    bytes.writeUInt32LE(delayMicros, 16)
    bytes.write(path, PATTERN)
    writeSync(this.#file, bytes, COUNTDOWN, PLAN_BYTES - COUNTDOWN, COUNTDOWN)
    this.#write(
      0,
      calls.reduce((mask, call) => mask | CALLS[call], 0),
    )
  }

  /** Call this before SIGCONT, so that `hit` reports the process's next stop. */
  clearHit(): void {
    this.#write(HIT, 0)
  }

  disarm(): void {
    this.#write(0, 0)
  }

  /** The call and the file that the fault has hit. */
  get hit(): { call: Call; path: string } | null {
    const bytes = this.#read()
    const call = bytes.readUInt32LE(HIT)
    if (call === 0) return null
    const path = bytes.toString('utf8', HIT_PATH, bytes.indexOf(0, HIT_PATH))
    return { call: ALL_CALLS.find((name) => CALLS[name] === call)!, path }
  }

  /** The number of fsyncs of a file after one of its fsyncs had failed. There must be none. */
  get retriedSyncs(): number {
    return this.#read().readUInt32LE(RETRIED_SYNCS)
  }

  /** The number of matching calls since `arm`. */
  get counted(): number {
    return this.#read().readUInt32LE(COUNTED)
  }

  #read(): Buffer {
    const bytes = Buffer.alloc(PLAN_BYTES)
    readSync(this.#file, bytes, 0, PLAN_BYTES, 0)
    return bytes
  }

  #write(position: number, value: number): void {
    const word = Buffer.alloc(4)
    word.writeUInt32LE(value)
    writeSync(this.#file, word, 0, 4, position)
  }
}

export class DiskFaults extends FaultPlan {
  readonly environment: Environment

  /** Faults hit the files below `root`. The library and the plan are written to `directory`. */
  constructor(directory: string, root: string) {
    const library = join(directory, 'disk-faults.so')
    const source = fileURLToPath(new URL('./disk-faults.c', import.meta.url))
    execFileSync('cc', ['-O2', '-shared', '-fPIC', '-o', library, source, '-ldl', '-lpthread'])
    const plan = join(directory, 'disk-faults')
    writeFileSync(plan, Buffer.alloc(PLAN_BYTES))
    super(plan)
    this.environment = { LD_PRELOAD: library, MILLRACE_FAULTS: plan, MILLRACE_FAULTS_ROOT: root }
  }

  /** Cuts the power now, whatever the broker is doing. */
  cutPower(): void {
    execFileSync('true', { env: { ...process.env, ...this.environment, MILLRACE_FAULTS_NOW: '1' } })
  }
}
