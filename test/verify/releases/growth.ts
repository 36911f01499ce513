// The data that came with format 5: a topic that has grown in order, with a group that has yet to read its parents.
import { millrace } from '../../apps/cli/millrace.ts'
import { millraceCommand, startBroker } from '../../kit/broker-process.ts'
import { numbered, ordersIn } from '../../kit/keyed-records.ts'
import { runToEnd } from '../../kit/run.ts'
import type { Report } from '../lib/verify.ts'

const SETTINGS = { 'group.initial.rebalance.delay.ms': 0 }

export async function checkGrowth(
  release: string,
  directory: string,
  end: 'stop' | 'kill',
  { check }: Report,
): Promise<void> {
  const earlier = await startBroker({ directory, shards: 2, settings: SETTINGS, release })
  const inRelease = (line: string, input = '') =>
    runToEnd(millraceCommand([...line.split(' '), '-b', `127.0.0.1:${earlier.port}`], {}, { release }), { input })
  await inRelease('topic create orders --partitions 2')
  await inRelease('produce orders --key-separator :', numbered(0, 2))
  await inRelease('group reset-offsets slow --topic orders --to-earliest')
  await inRelease('topic grow orders --times 2')
  await inRelease('produce orders --key-separator :', numbered(2, 4))
  await earlier[end]()

  const current = await startBroker({ directory, shards: 2, settings: SETTINGS })
  const command = (line: string, input = '') => millrace(line, `127.0.0.1:${current.port}`, { input: [input] })
  const described = (await command('topic describe orders')).join('\n')
  check(described.includes('group slow does not get'), `after a ${end}: a lagging group is still held`)
  await command('topic grow orders --times 2')
  await command('produce orders --key-separator :', numbered(4, 5))
  const [, ...values] = await command('consume orders --group slow --until-end')
  const orders = ordersIn(values).join(' | ')
  check(orders === '0,1,2,3,4', `after a ${end} and another growth: it reads each key in order: ${orders}`)
  await current.stop()
}
