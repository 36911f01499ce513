// A user who may only read a topic gets no record of her own into it by a redrive, or by the console's retry.
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Client } from '../../../../src/client/client.ts'
import { type FetchedRecord, fetchRecords, produceRecords } from '../../../../src/client/records.ts'
import { AUTHORIZER_SETTINGS, PASSWORDS, TestAuthority } from '../../../kit/certificates.ts'
import { Client as RawClient } from '../../../kit/client.ts'
import { bearer, send } from '../../../kit/http.ts'
import { logIn } from '../../../kit/security.ts'
import { TestBroker } from '../../../kit/test-broker.ts'
import { endTransaction, initProducer, whenComplete, write } from '../../../kit/transaction-client.ts'
import { Users } from '../security/users.ts'

const TOKEN = 'a-token-of-some-length'
const authority = new TestAuthority()
const SETTINGS = {
  ...authority.brokerSettings('SASL_SSL'),
  ...AUTHORIZER_SETTINGS,
  'offsets.topic.num.partitions': 1,
  'share.coordinator.state.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'millrace.http.listener': '127.0.0.1:0',
  'millrace.http.token': TOKEN,
}
let broker: TestBroker
let users: Users
let admin: Client

async function connect(): Promise<void> {
  users = new Users(broker.port, authority)
  admin = await users.connect('admin')
}

beforeAll(async () => {
  broker = await TestBroker.start(SETTINGS)
  await connect()
})
afterAll(async () => {
  admin.close()
  await Promise.all([broker.destroy(), authority.remove()])
})

/** The topic and its share group have this name. Resolves to the broker's letter of the record `a`. */
async function rejectedIn(name: string): Promise<FetchedRecord> {
  const configs = `errors.deadletterqueue.topic.name=dlq.${name} errors.deadletterqueue.copy.record.enable=true`
  await users.prepare(
    `topic create ${name} -p 1`,
    `topic create dlq.${name} -p 1 --config errors.deadletterqueue.group.enable=true`,
    `config set --group ${name} share.auto.offset.reset=earliest ${configs}`,
    `produce ${name}`,
    `consume ${name} --share ${name} --until-end --reject`,
  )
  return (await fetchRecords(admin, `dlq.${name}`, 0, 0))[0]!
}

const header = (key: string, text: string) => ({ key, value: Buffer.from(text) })
const unsealed = ({ headers }: FetchedRecord) => headers.filter(({ key }) => key !== '__dlq.errors.seal')
const redrive = (line: string) => users.run('admin', `group redrive ${line}`)
const contentOf = (name: string, from: number) =>
  users.run('admin', `consume ${name} --from ${from} --until-end --show headers`)

async function retry(group: string, offset: number) {
  const body = JSON.stringify({ group, partition: 0, offset })
  return send(broker.httpPort, '/console/api/retry-job', { headers: bearer(TOKEN), body })
}

test("a broker's letter outlasts its original and a restart, and its return needs no right to read the topic", async () => {
  await rejectedIn('kept')
  await users.prepare('topic delete-records kept --before 1')
  admin.close()
  await broker.stop()
  await broker.start(SETTINGS)
  await connect()
  const rights = ['Describe group kept', 'DescribeConfigs group kept', 'Read group kept.redrive', 'Read topic dlq.kept']
  await users.give('bob', ...rights, 'Write topic kept')
  await expect.poll(() => users.run('bob', 'group redrive kept')).toBe('exit 0\nreturned 1 records to kept-0')
  expect(await contentOf('kept', 1)).toBe('exit 0\n\ta')
})

test('a changed letter is refused, or returns its original', async () => {
  const { value, headers } = await rejectedIn('pay')
  await produceRecords(admin, 'dlq.pay', 0, [
    { value: 'forged', headers },
    { key: 'forged', value, headers },
    { value: 'forged', headers: [...headers, header('__dlq.errors.offset', '99')] },
    { value, headers: [header('role', 'forged'), ...headers] },
  ])
  for (const offset of [1, 2, 3]) expect((await retry('pay', offset)).text).toContain('cannot be returned')
  expect(await redrive('pay')).toMatch(/^exit 1.*offset 1 cannot be returned: its copy differs/s)
  expect(await redrive('pay --skip-lost')).toMatch(/^exit 0.*returned 1 records.*skipped 3/s)
  expect(await contentOf('pay', 1)).toBe('exit 0\n\ta\n\ta')
})

test('an unsealed copy whose original is gone waits for the operator', async () => {
  const letter = await rejectedIn('old')
  await produceRecords(admin, 'dlq.old', 0, [{ value: letter.value, headers: unsealed(letter) }])
  await users.prepare('topic delete-records old --before 1')
  expect((await retry('old', 1)).text).toContain('--trust-copies')
  expect(await redrive('old')).toMatch(/^exit 1.*offset 1 cannot be returned.*--trust-copies/s)
  expect(await redrive('old --trust-copies')).toBe('exit 0\nreturned 1 records to old-0')
})

test('a letter commits no record of a transaction that is open or aborted', async () => {
  const letter = await rejectedIn('undone')
  const writer = await RawClient.connectTls(broker.port, { ca: authority.issuer.cert })
  await logIn(writer, { mechanism: 'PLAIN', username: 'admin', password: PASSWORDS.admin })
  const producer = await initProducer(writer, 'undone')
  await write(writer, producer, 'undone', [[0, 'aborted']])
  await produceRecords(admin, 'dlq.undone', 0, [
    { value: null, headers: [...unsealed(letter), header('__dlq.errors.offset', '1')] },
  ])
  expect((await retry('undone', 1)).text).toContain('open transaction')

  await endTransaction(writer, producer, false)
  await whenComplete(writer, 'undone')
  writer.close()
  expect((await retry('undone', 1)).text).toContain('cannot be returned')
  expect(await redrive('undone')).toMatch(/^exit 1.*offset 1 cannot be returned/s)
})
