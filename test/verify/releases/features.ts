// The data that came with format 3: a tier, schemas and a queue. A release writes them, and this build goes on with
// them.
import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { millrace } from '../../apps/cli/millrace.ts'
import { type BrokerProcess, startBroker } from '../../kit/broker-process.ts'
import { Client } from '../../kit/client.ts'
import { freePort } from '../../kit/ports.ts'
import { runToEnd } from '../../kit/run.ts'
import { fill, numbers, OFTEN, read, TIERED, untilEvicted } from '../../kit/tiered-topic.ts'
import { retry } from '../../kit/until.ts'
import { createTopic } from '../lib/records.ts'
import type { Report } from '../lib/verify.ts'

const SCHEMA = { type: 'record', name: 'Job', fields: [{ name: 'n', type: 'int' }] }
const JOBS = numbers(0, 5).map((n) => JSON.stringify({ n }))

export async function checkFeatures(
  release: string,
  directory: string,
  end: 'stop' | 'kill',
  { check }: Report,
): Promise<void> {
  const store = `${directory}-store`
  const copy = `${directory}-copy`
  const schema = `${directory}.avsc`
  mkdirSync(store)
  writeFileSync(schema, JSON.stringify(SCHEMA))
  const settings = {
    ...OFTEN,
    'num.partitions': 1,
    'millrace.tier.url': `file://${store}`,
    'millrace.schema.registry.listener': `127.0.0.1:${await freePort()}`,
  }
  const prints = async (line: string, broker: BrokerProcess | null, expected: string) => {
    const output = (await millrace(line, broker === null ? undefined : `127.0.0.1:${broker.port}`)).join('\n')
    const isRight = output.startsWith(expected)
    check(isRight, `after a ${end}: ${line.split(' -o ')[0]}${isRight ? '' : `\n${output}`}`)
  }
  const hasRecords = async (subject: string, { port }: BrokerProcess, count: number) =>
    check(`${await read(await Client.connect(port))}` === `${numbers(0, count)}`, `${subject} has its ${count} records`)

  const earlier = await startBroker({ directory, settings, release })
  const command = (line: string, input = '') =>
    runToEnd(
      [
        process.execPath,
        `${release}/dist/cli/millrace.js`,
        ...line.split(' '),
        '--bootstrap',
        `127.0.0.1:${earlier.port}`,
      ],
      { input },
    )
  await retry(() => command(`schema register jobs-value ${schema}`))
  await command('produce jobs --schema', JOBS.join('\n'))
  await command('config set --group workers share.auto.offset.reset=earliest')
  await command('consume jobs --share workers --count 2')
  let client = await Client.connect(earlier.port)
  await createTopic(client, 'events', 2, TIERED)
  await fill(client, 0, 250)
  await untilEvicted(client, 200)
  await earlier[end]()
  cpSync(store, copy, { recursive: true })

  const current = await startBroker({ directory, settings })
  await prints('consume jobs --share workers --until-end --decode', current, ['exit 0', ...JOBS.slice(2)].join('\n'))
  client = await Client.connect(current.port)
  await fill(client, 250, 450)
  await untilEvicted(client, 400)
  await hasRecords('a tier that both have written', current, 450)
  await prints(`tier verify -o millrace.tier.url=file://${store}`, null, 'exit 0')
  await current.stop()

  const fresh = await startBroker({
    directory: `${directory}-fresh`,
    settings: { ...OFTEN, 'millrace.tier.url': `file://${copy}` },
  })
  await prints(`tier restore --all -o millrace.tier.url=file://${copy}`, fresh, 'exit 0')
  await hasRecords("a topic that is restored from the release's store", fresh, 200)
  await fresh.stop()
}
