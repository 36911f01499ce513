// Disk faults for a broker that is started with `environment`: at the n-th of the calls by which it changes its files, the
// call fails, the broker is killed or stopped, or its filesystem loses its power (disk-faults.c, compiled here).
import { execFileSync } from 'node:child_process'
import { openSync, readSync, writeFileSync, writeSync } from 'node:fs'
import { constants } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** By what a fault can fall on. Syncs are those of files and of directories. */
export const CALLS = { create: 1, write: 2, sync: 4, rename: 8, remove: 16, truncate: 32, directory: 64 }
export const ALL_CALLS = Object.keys(CALLS)
const ACTIONS = { kill: -1, 'cut-power': -2, stop: -3 }
const FLAGS = { half: 1, lasting: 2, first: 4 }

/** struct Plan, in words, then bytes. */
const COUNTDOWN = 4
const FALLEN = 20
const RETRIED_SYNCS = 24
const COUNTED = 28
const PATTERN = 32
const FALLEN_PATH = 256
const PLAN_BYTES = 512

/** What both sides map. */
export class FaultPlan {
  #file

  /** `MILLRACE_FAULTS`, for a process that has its faults fall on itself. */
  constructor(path) {
    this.#file = openSync(path, 'r+')
  }

  /**
   * Has `action` ('kill', 'stop', 'cut-power' or an errno's name) fall on the `nth` of these calls from now on, on files whose
   * path below the root fits `path`. `half`: half of a write is carried out first. `lasting`: all later calls fail too.
   * `first`: only writes to the beginning of a file. `delayMicros`: the power goes so long after the call has begun.
   */
  arm({ action, calls = ALL_CALLS, path = '', nth = 1, delayMicros = 0, ...flags }) {
    this.disarm()
    const bytes = Buffer.alloc(PLAN_BYTES)
    bytes.writeInt32LE(nth, COUNTDOWN)
    bytes.writeInt32LE(ACTIONS[action] ?? constants.errno[action], 8)
    bytes.writeUInt32LE(sum(Object.keys(flags).map((name) => (flags[name] ? FLAGS[name] : 0))), 12)
    bytes.writeUInt32LE(delayMicros, 16)
    bytes.write(path, PATTERN)
    writeSync(this.#file, bytes, COUNTDOWN, PLAN_BYTES - COUNTDOWN, COUNTDOWN)
    this.#write(0, sum(calls.map((name) => CALLS[name])))
  }

  /** A process that was stopped may get SIGCONT: `fallen` tells its next stop. */
  goOn() {
    this.#write(FALLEN, 0)
  }

  /** Nothing happens from now on. */
  disarm() {
    this.#write(0, 0)
  }

  /** The call and the file that the fault fell on, or null. */
  get fallen() {
    const bytes = this.#read()
    const call = bytes.readUInt32LE(FALLEN)
    if (call === 0) return null
    const path = bytes.toString('utf8', FALLEN_PATH, bytes.indexOf(0, FALLEN_PATH))
    return { call: ALL_CALLS.find((name) => CALLS[name] === call), path }
  }

  /** Syncs of a file of which one had failed: there must be none. */
  get retriedSyncs() {
    return this.#read().readUInt32LE(RETRIED_SYNCS)
  }

  /** Calls since `arm` that it spoke of. */
  get counted() {
    return this.#read().readUInt32LE(COUNTED)
  }

  #read() {
    const bytes = Buffer.alloc(PLAN_BYTES)
    readSync(this.#file, bytes, 0, PLAN_BYTES, 0)
    return bytes
  }

  #write(position, value) {
    const word = Buffer.alloc(4)
    word.writeUInt32LE(value)
    writeSync(this.#file, word, 0, 4, position)
  }
}

export class DiskFaults extends FaultPlan {
  environment

  /** For the files below `root`; its own are in `directory`. */
  constructor(directory, root) {
    const library = join(directory, 'disk-faults.so')
    const source = fileURLToPath(new URL('../../../test/kit/disk-faults.c', import.meta.url))
    execFileSync('cc', ['-O2', '-shared', '-fPIC', '-o', library, source, '-ldl', '-lpthread'])
    const plan = join(directory, 'disk-faults')
    writeFileSync(plan, Buffer.alloc(PLAN_BYTES))
    super(plan)
    this.environment = { LD_PRELOAD: library, MILLRACE_FAULTS: plan, MILLRACE_FAULTS_ROOT: root }
  }

  /** The power goes now, whatever the broker does. */
  cutPower() {
    execFileSync('true', { env: { ...process.env, ...this.environment, MILLRACE_FAULTS_NOW: '1' } })
  }
}

function sum(numbers) {
  return numbers.reduce((total, number) => total + number, 0)
}
