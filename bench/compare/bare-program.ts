// The bare program: the null broker with `store=FILE durable=1`. It validates each batch, fsyncs it in a journal before
// it acknowledges, and appends it to one file. That is the least that a durable broker does.
import { join } from 'node:path'
import { removeDirectory, temporaryDirectory } from '../../test/kit/directories.ts'
import * as nullPeer from '../peers/null.ts'
import type { EVERYDAY } from './everyday.ts'
import type { Measures, Values } from './pairs.ts'
import { Run } from './run.ts'

type Variant = (typeof EVERYDAY)['java']

const SHOWN = ['throughput', 'cpuPerGb', 'requests', 'cpuPerRequest', 'cores', 'p50', 'p99']

/** These are the variant's main measures, under keys and titles of their own. */
export function bareMeasures({ measures }: Variant): Measures {
  const shown = Object.entries(measures).filter(([key]) => SHOWN.includes(key))
  return Object.fromEntries(
    shown.map(([key, each]) => [`bare-${key}`, { ...each, title: `bare program, ${each.title}` }]),
  )
}

/** Each sample has a new process, since the program's file only grows. */
export async function sampleBareProgram(variant: Variant, directory: string, isSmall: boolean): Promise<Values> {
  const { partitions, rate } = variant.load
  const folder = temporaryDirectory('bare', directory)
  // Only an open loop has consumers, for which it must keep a copy in memory.
  const keep = rate === undefined ? 0 : 1
  const server = await nullPeer.startWith({ partitions, keep, store: join(folder, 'log'), durable: 1 })
  try {
    const side = { peer: nullPeer, settings: 'default', server }
    const row = { ...variant, number: 0 }
    const { values } = await new Run({ row, side, shape: variant.shapes[0], directory, isSmall }).sample()
    return Object.fromEntries(SHOWN.filter((key) => key in values).map((key) => [`bare-${key}`, values[key]!]))
  } finally {
    await server.stop()
    await removeDirectory(folder)
  }
}
