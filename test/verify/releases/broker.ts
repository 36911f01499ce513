// A broker's topics of several kinds, their configs, transactions and a group's offsets, as Java's client has written
// them. This build must find all of it, write more, and have that too after a kill.
import { readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { BrokerProcess } from '../../kit/broker-process.ts'
import { Client } from '../../kit/client.ts'
import { kafkaClassPath, kafkaCommand } from '../../kit/kafka.ts'
import { runToEnd } from '../../kit/run.ts'
import { append, createTopic, initProducerId, recordBatch } from '../lib/records.ts'
import { ROOT } from '../lib/verify.ts'
import { compareLines, type DataCase, ENDS, type Fixture, startOnFixture } from './data-case.ts'

const CONTENTS = join(ROOT, 'test/verify/data-directory/Contents.java')
let compiled: Promise<unknown> | undefined

export const BROKER: DataCase = {
  name: 'broker',
  endsOf: () => ENDS,

  async write(fixture, built) {
    const { folder, end } = fixture
    const broker = await startOnFixture({ directory: join(folder, 'data'), release: built })
    await fill(fixture, broker, 1)
    await fillOsTopic(broker)
    writeFileSync(join(folder, 'contents.txt'), await runContents(fixture, broker, 'read'))
    await broker[end]()
  },

  async check(fixture, report, isSmall) {
    const { folder, end } = fixture
    const directory = join(folder, 'data')
    const written = readFileSync(join(folder, 'contents.txt'), 'utf8')
    const broker = await startOnFixture({ directory })
    compareLines(`a broker's data after a ${end}`, written, await runContents(fixture, broker, 'read'), report)
    if (isSmall) return broker.kill()

    await fill(fixture, broker, 2)
    const extended = await runContents(fixture, broker, 'read')
    await broker.kill()
    const restarted = await startOnFixture({ directory })
    const found = await runContents(fixture, restarted, 'read')
    compareLines('what this build has added, after a kill', extended, found, report)
    await restarted.stop()
  },
}

/** Format 1 had no transactions. */
function fill(fixture: Fixture, broker: BrokerProcess, round: number): Promise<string> {
  return runContents(fixture, broker, 'fill', `${round}`, ...(fixture.release.format > 1 ? ['transactions'] : []))
}

async function runContents({ folder }: Fixture, { port }: BrokerProcess, task: string, ...parameters: string[]) {
  const classes = dirname(folder)
  compiled ??= runToEnd(['javac', '-nowarn', '-cp', kafkaClassPath(), '-d', classes, CONTENTS])
  await compiled
  const command = kafkaCommand('Contents', [task, `127.0.0.1:${port}`, ...parameters], { classes })
  return runToEnd(command, { timeoutSeconds: 180 })
}

/** With millrace.durability=os, acknowledged records survive the end of the process. */
async function fillOsTopic({ port }: BrokerProcess): Promise<void> {
  const client = await Client.connect(port)
  await createTopic(client, 'page-cache', 3, { 'millrace.durability': 'os', 'segment.bytes': 1 << 20 })
  const producer = await initProducerId(client)
  for (let i = 0; i < 3000; i++) {
    const values = Array.from({ length: 10 }, (_, record) => `${i} ${record} ${'x'.repeat(i % 500)}`)
    const batch = recordBatch(values, { ...producer, baseSequence: Math.floor(i / 3) * values.length })
    await append(client, 'page-cache', [[i % 3, batch]])
  }
  client.close()
}
