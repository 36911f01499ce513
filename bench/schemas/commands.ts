// Contenders that run `millrace produce` and `millrace consume`, and count the CPU of the command.
import { appendFileSync, writeFileSync } from 'node:fs'
import { timesOf } from '../lib/cpu-times.ts'
import type { Build, Case } from './build.ts'
import type { Contender, Run } from './turns.ts'

/** The start varies, so a run that is hardly longer must not come out at no time, or less. */
const SECONDS_MIN = 0.001
/** The short run has this share of the records of the first long one. */
const START_SHARE = 0.25

type Usage = Omit<Run, 'seconds'>

/** Without a case, the lines are written as they are. The input goes to the file `path`. */
export function producing(build: Build, of: Case | null, lines: string[], path: string): Contender {
  const produce = async (records: number) => {
    const topic = await build.newTopic(of)
    const run = await timed(build.command('produce', topic, ...(of === null ? [] : ['--schema'])), records, path)
    await build.deleteTopics([topic])
    return run
  }
  const textOf = (count: number) =>
    lines
      .slice(0, count)
      .map((line) => `${line}\n`)
      .join('')
  const pool = Buffer.from(textOf(lines.length))
  let written = 0
  const produceLines = (count: number) => {
    if (count !== written) {
      writeFileSync(path, textOf(count % lines.length))
      for (let left = count; left >= lines.length; left -= lines.length) appendFileSync(path, pool)
      written = count
    }
    return produce(count)
  }
  return withoutStart(produceLines)
}

/** Without a case, the values are printed as they are stored. */
export async function consuming(build: Build, of: Case | null, values: (string | Buffer)[]): Promise<Contender> {
  const { topic, growTo } = await build.newBacklog(of, values)
  const command = build.command('consume', topic, '--until-end', ...(of === null ? [] : ['--decode']))
  const consume = async (count: number) => timed(command, await growTo(count), '/dev/null')
  return withoutStart(consume)
}

/**
 * Subtracts a short run, which has the start of the process and the compilation of its hot code. The contenders handle
 * different numbers of records, so these would weigh most on the slowest. Runs are sized by CPU time, because the
 * elapsed time of a start varies too much.
 */
function withoutStart(run: (count: number) => Promise<Usage>): Contender {
  let start: Usage | undefined
  return async (count) => {
    start ??= await run(Math.ceil(count * START_SHARE))
    const whole = await run(start.records + count)
    const cpuSeconds = Math.max(SECONDS_MIN, whole.cpuSeconds - start.cpuSeconds)
    return { records: whole.records - start.records, cpuSeconds, seconds: cpuSeconds }
  }
}

async function timed(command: string[], records: number, inputPath: string): Promise<Usage> {
  return { records, cpuSeconds: await timesOf(command, { inputPath }) }
}
