// Three secured nodes lose all their disks, and come back by the commands of docs/restore.md.
import { readdirSync, readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { Kafka, logLevel } from 'kafkajs'
import { expect, onTestFinished, test } from 'vitest'
import { millrace } from '../../apps/cli/millrace.ts'
import { parseBlocks, patternOf, runnerOf } from '../../docs/manual.ts'
import { Terminal } from '../../docs/terminal.ts'
import { AUTHORIZER_SETTINGS, loginSettings, PASSWORDS, saslSettings, TestAuthority } from '../../kit/certificates.ts'
import { Cluster } from '../../kit/cluster.ts'
import { removeDirectory } from '../../kit/directories.ts'
import { freePorts } from '../../kit/ports.ts'
import { type NodeSettings, propertiesOf } from '../../kit/settings.ts'
import { numbers } from '../../kit/tiered-topic.ts'
import { retry, until } from '../../kit/until.ts'
import { scratch, untilSaved } from './node.ts'

const schemaOf = (name: string, field: string) =>
  JSON.stringify({ type: 'record', name, fields: [{ name: field, type: 'long' }] })

test('after the loss of all disks the same users log in, groups resume, and records decode as before', {
  timeout: 400_000,
}, async () => {
  const authority = new TestAuthority()
  const terminal = new Terminal(scratch())
  const directory = scratch()
  const ports = await freePorts(3)
  const store = { 'millrace.tier.url': `file://${directory}` }
  const cluster = new Cluster(scratch(), {
    settings: {
      ...store,
      ...AUTHORIZER_SETTINGS,
      ...authority.storeSettings('node'),
      ...saslSettings('PLAINTEXT'),
      'listener.security.protocol.map': 'PLAINTEXT:SASL_SSL,CONTROLLER:SSL',
      'listener.name.controller.ssl.client.auth': 'required',
      'inter.broker.listener.name': 'PLAINTEXT',
      'millrace.state.secret': 'a secret for this test',
      'millrace.shards': 2,
      'millrace.tier.roll.ms': 500,
      'remote.log.manager.task.interval.ms': 200,
      'default.replication.factor': 3,
      'group.initial.rebalance.delay.ms': 0,
      'offsets.topic.num.partitions': 3,
      'transaction.state.log.num.partitions': 3,
      'share.coordinator.state.topic.num.partitions': 3,
    },
  })
  const { settingsOf } = cluster
  cluster.settingsOf = (id) => ({
    ...settingsOf.call(cluster, id),
    'millrace.schema.registry.listener': `127.0.0.1:${ports[id - 1]}`,
  })
  onTestFinished(() => cluster.close().then(() => authority.remove()))
  const save = (name: string, settings: NodeSettings) =>
    terminal.write(`${name}.properties`, propertiesOf(settings).join('\n'))
  async function startEmpty() {
    await cluster.close()
    await Promise.all(cluster.ids.map((id) => removeDirectory(cluster.dataOf(id))))
    await cluster.startAll()
    const client = { ...authority.clientSettings('SASL_SSL'), 'bootstrap.servers': cluster.addressOf(2) }
    save('server', cluster.settingsOf(1))
    save('admin', client)
    save('carol', { ...client, ...loginSettings('SCRAM-SHA-512', 'carol', 'her password') })
    terminal.environment.MILLRACE_PROFILE = `${terminal.directory}/admin.properties`
    await retry(() => admin('topic create x --dry-run'))
  }
  const as =
    (user: string) =>
    async (line: string, ...input: string[]) => {
      const [exit, ...lines] = await millrace(
        `${line} --command-config ${terminal.directory}/${user}.properties`,
        undefined,
        { input },
      )
      if (exit !== 'exit 0') throw new Error(`${line}: ${lines.join('\n')}`)
      return lines.filter((each) => !each.startsWith('! '))
    }
  const admin = as('admin')
  const carol = as('carol')
  const described = () =>
    Promise.all(
      [
        'acl list',
        'quota list',
        'user list',
        'schema list',
        'config describe --group workers',
        'config describe --broker=',
        'config describe --topic payments',
        'config describe --topic scratch',
      ].map((line) => admin(line)),
    )

  await startEmpty()
  await admin('config set --broker= log.retention.ms=-1')
  for (const topic of ['payments', 'jobs'])
    await admin(
      `topic create ${topic} --partitions 2 --config remote.storage.enable=true --config local.retention.ms=1`,
    )
  await admin('topic create scratch --partitions 4 --config retention.ms=5000')
  await admin(`user add carol --password-file ${authority.write('her password')}`)
  await admin('acl add --principal User:carol --consumer --topic payments --topic jobs --group books --group workers')
  await admin('quota set --user carol consumer_byte_rate=50000000')
  await admin('config set --group workers share.auto.offset.reset=earliest')
  terminal.write('refund.avsc', schemaOf('Refund', 'days'))
  terminal.write('payment.avsc', schemaOf('Payment', 'cents'))
  for (const name of ['refund', 'payment'])
    await retry(() => admin(`schema register ${name}s-value ${terminal.directory}/${name}.avsc`))
  const sasl = { mechanism: 'plain', username: 'admin', password: PASSWORDS.admin } as const
  const kafka = new Kafka({
    brokers: [cluster.addressOf(1)],
    ssl: { ca: authority.issuer.cert },
    sasl,
    logLevel: logLevel.NOTHING,
  })
  const producer = kafka.producer({ transactionalId: 'till', maxInFlightRequests: 1 })
  await producer.connect()
  for (const cents of numbers(0, 9)) {
    const transaction = await producer.transaction()
    await transaction.send({
      topic: 'payments',
      messages: [{ partition: cents % 2, value: Buffer.of(0, 0, 0, 0, 2, 2 * cents) }],
    })
    await (cents % 3 === 0 ? transaction.abort() : transaction.commit())
  }
  await producer.disconnect()
  const payments = [1, 2, 4, 5, 7, 8].map((cents) => `{"cents":${cents}}`)
  const decoding = `--decode --registry http://127.0.0.1:${ports[2]}`
  const booked = await carol(`consume payments --group books --count 2 ${decoding}`)
  await admin('produce jobs --partition 0', 'done\n')
  // She has only the rights of Kafka's share consumer.
  const work = 'consume jobs --share workers --no-dead-letters --no-hold --isolation-level read_uncommitted'
  expect(await carol(`${work} --count 1`)).toEqual(['done'])
  for (const partition of [0, 1]) await admin(`produce jobs --partition ${partition}`, `waiting ${partition}\n`)
  await until(async () => `${await admin('status').catch(String)}`.includes(', 0 not yet'), 60_000)
  const before = await described()
  await untilSaved(store)
  for (const name of readdirSync(`${directory}/.cluster/states`).filter((each) => !each.includes('.'))) {
    const { sealedKeys } = JSON.parse(`${gunzipSync(readFileSync(`${directory}/.cluster/states/${name}`))}`).body
    expect(Buffer.from(sealedKeys, 'base64').includes('carol')).toBe(false)
  }

  // The new cluster has the old id, and saves a state of its own before the restore.
  await startEmpty()
  await expect(carol('topic list')).rejects.toThrow(/login|uthentication/)
  const wrong = await terminal.attempt(
    'millrace tier restore server.properties --all -o millrace.state.secret=not-the-right-secret',
  )
  expect([wrong.code, wrong.stderr]).toEqual([1, expect.stringContaining('another millrace.state.secret')])
  const blocks = parseBlocks('docs/restore.md').filter((block) => runnerOf(block).includes('drill'))
  for (const { lines, output } of blocks) {
    const printed = await terminal.type(...lines)
    if (output !== undefined) expect(printed.trimEnd()).toMatch(patternOf(output))
  }

  expect(await described()).toEqual(before)
  expect((await carol(`consume payments --until-end ${decoding}`)).sort()).toEqual(payments)
  expect([...booked, ...(await carol(`consume payments --group books --until-end ${decoding}`))].sort()).toEqual(
    payments,
  )
  expect((await carol(`${work} --count 2`)).sort()).toEqual(['waiting 0', 'waiting 1'])
  await expect(carol('consume scratch --until-end')).rejects.toThrow('AUTHORIZATION')
  await expect(carol(`state export ${terminal.directory}/stolen.json`)).rejects.toThrow('AUTHORIZATION')
  await retry(() => admin('status'))
})
