// The data that came with format 3: a tier, schemas and a queue. This build goes on with them.
import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { millrace } from '../../apps/cli/millrace.ts'
import { type BrokerProcess, millraceCommand } from '../../kit/broker-process.ts'
import { Client } from '../../kit/client.ts'
import { freePort } from '../../kit/ports.ts'
import { runToEnd } from '../../kit/run.ts'
import { fill, numbers, OFTEN, read, TIERED, untilEvicted } from '../../kit/tiered-topic.ts'
import { retry } from '../../kit/until.ts'
import { createTopic } from '../lib/records.ts'
import { type DataCase, ENDS, startOnFixture } from './data-case.ts'

const SCHEMA = { type: 'record', name: 'Job', fields: [{ name: 'n', type: 'int' }] }
const JOBS = numbers(0, 5).map((n) => JSON.stringify({ n }))

export const FEATURES: DataCase = {
  name: 'features',
  endsOf: ({ format }) => (format >= 3 ? ENDS : []),

  async write({ folder, end }, built) {
    const schema = join(folder, 'job.avsc')
    mkdirSync(join(folder, 'store'))
    writeFileSync(schema, JSON.stringify(SCHEMA))
    const broker = await startOnFixture({ ...(await optionsIn(folder)), release: built })
    const address = `127.0.0.1:${broker.port}`
    const command = (line: string, input = '') =>
      runToEnd(millraceCommand([...line.split(' '), '--bootstrap', address], {}, { release: built }), { input })
    await retry(() => command(`schema register jobs-value ${schema}`))
    await command('produce jobs --schema', JOBS.join('\n'))
    await command('config set --group workers share.auto.offset.reset=earliest')
    await command('consume jobs --share workers --count 2')
    const client = await Client.connect(broker.port)
    await createTopic(client, 'events', 2, TIERED)
    await fill(client, 0, 250)
    await untilEvicted(client, 200)
    await broker[end]()
  },

  async check({ folder, end }, { check }) {
    const prints = async (line: string, broker: BrokerProcess | null, expected: string) => {
      const output = (await millrace(line, broker === null ? undefined : `127.0.0.1:${broker.port}`)).join('\n')
      const isRight = output.startsWith(expected)
      check(isRight, `after a ${end}: ${line.split(' -o ')[0]}${isRight ? '' : `\n${output}`}`)
    }
    const hasRecords = async (subject: string, { port }: BrokerProcess, count: number) => {
      const found = await read(await Client.connect(port))
      check(`${found}` === `${numbers(0, count)}`, `${subject} has its ${count} records`)
    }
    const store = join(folder, 'store')
    const copy = join(folder, 'copy')
    cpSync(store, copy, { recursive: true })

    const current = await startOnFixture(await optionsIn(folder))
    await prints('consume jobs --share workers --until-end --decode', current, ['exit 0', ...JOBS.slice(2)].join('\n'))
    const client = await Client.connect(current.port)
    await fill(client, 250, 450)
    await untilEvicted(client, 400)
    await hasRecords('a tier that both have written', current, 450)
    await prints(`tier verify -o millrace.tier.url=file://${store}`, null, 'exit 0')
    await current.stop()

    const settings = { ...OFTEN, 'millrace.tier.url': `file://${copy}` }
    const fresh = await startOnFixture({ directory: join(folder, 'fresh'), settings })
    await prints(`tier restore --all -o millrace.tier.url=file://${copy}`, fresh, 'exit 0')
    await hasRecords("a topic that is restored from the release's store", fresh, 200)
    await fresh.stop()
  },
}

async function optionsIn(folder: string) {
  const settings = {
    ...OFTEN,
    'num.partitions': 1,
    'millrace.tier.url': `file://${join(folder, 'store')}`,
    'millrace.schema.registry.listener': `127.0.0.1:${await freePort()}`,
  }
  return { directory: join(folder, 'data'), settings }
}
