// The data that came with format 5: a topic that has grown in order, with a group that has yet to read its parents.
import { join } from 'node:path'
import { millrace } from '../../apps/cli/millrace.ts'
import { millraceCommand } from '../../kit/broker-process.ts'
import { numbered, ordersIn } from '../../kit/keyed-records.ts'
import { runToEnd } from '../../kit/run.ts'
import { type DataCase, ENDS, startOnFixture } from './data-case.ts'

const SETTINGS = { 'group.initial.rebalance.delay.ms': 0 }

export const GROWTH: DataCase = {
  name: 'growth',
  endsOf: ({ format }) => (format >= 5 ? ENDS : []),

  async write({ folder, end }, built) {
    const broker = await startOnFixture({ directory: join(folder, 'data'), settings: SETTINGS, release: built })
    const address = `127.0.0.1:${broker.port}`
    const command = (line: string, input = '') =>
      runToEnd(millraceCommand([...line.split(' '), '-b', address], {}, { release: built }), { input })
    await command('topic create orders --partitions 2')
    await command('produce orders --key-separator :', numbered(0, 2))
    await command('group reset-offsets slow --topic orders --to-earliest')
    await command('topic grow orders --times 2')
    await command('produce orders --key-separator :', numbered(2, 4))
    await broker[end]()
  },

  async check({ folder, end }, { check }) {
    const broker = await startOnFixture({ directory: join(folder, 'data'), settings: SETTINGS })
    const command = (line: string, input = '') => millrace(line, `127.0.0.1:${broker.port}`, { input: [input] })
    const described = (await command('topic describe orders')).join('\n')
    check(described.includes('group slow does not get'), `after a ${end}: a lagging group is still held`)
    await command('topic grow orders --times 2')
    await command('produce orders --key-separator :', numbered(4, 5))
    const [, ...values] = await command('consume orders --group slow --until-end')
    const orders = ordersIn(values).join(' | ')
    check(orders === '0,1,2,3,4', `after a ${end} and another growth: it reads each key in order: ${orders}`)
    await broker.stop()
  },
}
