// The commands with which tests fill a compacted topic, and watch its keys move.
import { expect } from 'vitest'
import { millrace } from '../../apps/cli/millrace.ts'
import { numbered } from '../../kit/keyed-records.ts'
import { retry } from '../../kit/until.ts'

export const QUICK = { 'group.initial.rebalance.delay.ms': 0, 'transaction.state.log.num.partitions': 1 }
export const COMPACTED = '--config cleanup.policy=compact'
/** A parent rolls to drop its keys. The cleaner would then compact the histories that a test compares. */
export const KEEPS_HISTORY = '--config min.compaction.lag.ms=3600000'
export const MOVING = /the keys that (leave|have left)/

/** A command goes to `defaultPort` unless it names another. */
export function commandsAt(defaultPort: () => number) {
  /** Resolves to the lines of a command that must succeed. */
  async function ok(line: string, input = '', port = defaultPort()): Promise<string[]> {
    const [exit, ...lines] = await millrace(line, `127.0.0.1:${port}`, { input: [input] })
    expect(exit, `${line}\n${lines.join('\n')}`).toBe('exit 0')
    return lines
  }

  const described = async (topic: string, port?: number) => (await ok(`topic describe ${topic}`, '', port)).join('\n')
  const untilMoved = (topic: string, port?: number) =>
    retry(async () => expect(await described(topic, port)).not.toMatch(MOVING), 60_000)
  const recordsIn = async (topic: string, port?: number) =>
    (await ok(`consume ${topic} --from beginning --until-end --json`, '', port)).map((line) => JSON.parse(line))

  function fill(topic: string, from: number, to: number, port?: number): Promise<string[]> {
    return ok(`produce ${topic} --key-separator :`, numbered(from, to), port)
  }

  return { ok, described, untilMoved, recordsIn, fill }
}
