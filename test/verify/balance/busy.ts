// Three equal nodes share their machine with programs that keep all its cores and its disk busy.
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { upTo } from '../../apps/node-api/package.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import type { Report } from '../lib/verify.ts'
import { inTurn, Site } from './site.ts'

const BUSY_MS = 600_000

/** Each program ends by itself. They work in bursts of unequal length, as builds and backups do. */
const COMPUTER = `
  for (const endMs = Date.now() + ${BUSY_MS}; Date.now() < endMs; ) {
    for (const burstEndMs = Date.now() + 5000 * Math.random(); Date.now() < burstEndMs; ) Array(1e5).fill(0).join()
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500 * Math.random())
  }`
const WRITER = `
  const fs = require('node:fs')
  const megabyte = require('node:crypto').randomBytes(1 << 20)
  for (const endMs = Date.now() + ${BUSY_MS}; Date.now() < endMs; ) {
    const file = fs.openSync(process.argv[1], 'w')
    for (let left = 200 * Math.random(); left > 0; left--) fs.writeSync(file, megabyte)
    fs.fsyncSync(file)
    fs.closeSync(file)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000 * Math.random())
  }`

export async function busy(report: Report): Promise<void> {
  const site = await new Site(report, { faults: true }).add(1, 2, 3)
  await site.produce(inTurn(3), { warmUpMs: 5000 })
  const before = await site.partitions()

  const programs = [...upTo(4 * availableParallelism()).map(() => COMPUTER), WRITER, WRITER]
  const neighbours = programs.map((program, i) => {
    const file = join(report.directory, `neighbour-${i}`)
    return new NodeProcess([process.execPath, '-e', program, file], { stderrPath: `${file}.stderr` })
  })
  const { p99, maxMs } = await site.during(() => sleep(BUSY_MS))
  await Promise.all(neighbours.map((each) => each.kill()))

  const after = await site.partitions()
  const electionCount = after.reduce((sum, { leaderEpoch }, i) => sum + leaderEpoch - before[i]!.leaderEpoch, 0)
  const lineCount = site.logCount(/ISR has changed|keeps its peers waiting|the balancer moves/)
  report.check(
    electionCount + lineCount === 0,
    `in ten minutes there were ${electionCount} elections, and ${lineCount} marks, moves or changes of an ISR. ` +
      `The p99 was ${p99} ms, and the longest wait ${maxMs} ms`,
  )
  await site.end()
}
