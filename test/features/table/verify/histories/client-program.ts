// A client's process. It carries out each line of its input at once, and prints the result with its times.
//
// Its log compresses, which only its plain sends notice: a table's batches are never compressed.
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { pathToFileURL } from 'node:url'
import type { KeyConflictError, Table, TableRow, Topic } from '../../../../../src/index.ts'
import { retry } from '../../../../kit/until.ts'
import type { Outcome, Result, Row, Wish } from './operations.ts'

export interface Opening {
  /** This is the folder of the package, which may have a canary. */
  readonly release: string
  readonly bootstrap: string
  readonly topic: string
  readonly timeoutMs: number
  readonly isPlain: boolean
}

type Package = typeof import('../../../../../src/apps/node-api/index.ts')

export type Command =
  | { readonly opening: Opening }
  /** With a path, the process creates `PATH.stalled`, and stands still until `PATH.released` exists. */
  | { readonly wish: Wish; readonly stallPath?: string }

const STALL_POLL_MS = 5
let table: Table
let topic: Topic

createInterface({ input: process.stdin })
  .on('line', async (line) => {
    const [number, command] = JSON.parse(line) as [number, Command]
    const result = 'opening' in command ? await open(command.opening) : await timed(command.wish, command.stallPath)
    process.stdout.write(`${JSON.stringify([number, result])}\n`)
  })
  .on('close', () => process.exit())

/** Resolves to the time by this process's wall clock. */
async function open({ release, bootstrap, topic: name, timeoutMs, isPlain }: Opening): Promise<number> {
  const { connect }: Package = await import(pathToFileURL(join(release, 'dist/esm/client.js')).href)
  const log = await connect({ bootstrap, sendTimeoutMs: timeoutMs, compression: 'lz4' })
  // A timeout that is short enough to leave puts in doubt may be too short for an opening.
  if (isPlain) topic = await retry(() => log.topic(name))
  else table = await retry(() => log.table(name))
  return Date.now()
}

async function timed(wish: Wish, stallPath: string | undefined): Promise<Result> {
  if (stallPath !== undefined) stall(stallPath)
  const callNs = nowNs()
  const outcome = await carryOut(wish).catch(outcomeOf)
  return { ...outcome, callNs, returnNs: nowNs() }
}

/** The put that follows is judged in the same turn of the event loop, so by the rows from before the stall. */
function stall(path: string): void {
  const cell = new Int32Array(new SharedArrayBuffer(4))
  writeFileSync(`${path}.stalled`, '')
  while (!existsSync(`${path}.released`)) Atomics.wait(cell, 0, 0, STALL_POLL_MS)
}

async function carryOut({ call, key, value = null, bytes = 0, ...options }: Wish): Promise<Outcome> {
  if (call === 'read') {
    await table.refresh()
    return { outcome: 'read', row: rowOf(table.get(key)) }
  }
  if (call === 'send') {
    const { offset } = await topic.send({ key, value: value?.padEnd(bytes) ?? null })
    return { outcome: 'stored', offset }
  }
  const { offset, isDuplicate } = await (value === null ? table.delete(key, options) : table.put(key, value, options))
  return { outcome: isDuplicate ? 'duplicate' : 'stored', offset }
}

function outcomeOf(error: KeyConflictError<Buffer>): Outcome {
  if (error.mayBeWritten) return { outcome: 'in-doubt', error: `${error}` }
  if (error.code === 'ERR_KEY_CONFLICT') return { outcome: 'conflict', row: rowOf(error.row) }
  return { outcome: 'failed', error: `${error}` }
}

function rowOf(row: TableRow<Buffer> | undefined): Row | null {
  return row === undefined ? null : { value: `${row.value}`.trimEnd(), offset: row.offset, expiresAt: row.expiresAt }
}

/** A double has whole nanoseconds for a hundred days after a boot. After that its rounding still keeps the order. */
function nowNs(): number {
  return Number(process.hrtime.bigint())
}
