import { afterAll, expect, test } from 'vitest'
import { AUTHORIZER_SETTINGS, PASSWORDS, TestAuthority } from '../../kit/certificates.ts'
import { propertiesOf } from '../../kit/settings.ts'
import { retry } from '../../kit/until.ts'
import { millrace } from '../cli/millrace.ts'
import { Cluster, connect, QUICK_GROUPS, valuesIn } from './package.ts'
import { testLog } from './suite.ts'

const authority = new TestAuthority()
const settings = { ...QUICK_GROUPS, ...authority.brokerSettings('SASL_SSL'), ...AUTHORIZER_SETTINGS }
const cluster = await Cluster.start({ memory: true, topics: ['private'], settings })
const as = (username: string, password: string) =>
  connect({
    bootstrap: cluster.bootstrap,
    tls: { ca: authority.issuer.cert },
    sasl: { mechanism: 'PLAIN', username, password },
  })
const log = await as('admin', PASSWORDS.admin)
afterAll(() => log.close().finally(() => Promise.all([cluster.close(), authority.remove()])))

testLog(() => log)

test('a wrong password and missing rights end a call at once', async () => {
  await expect(as('alice', 'wrong')).rejects.toMatchObject({ name: 'AuthenticationError' })
  const alice = await as('alice', PASSWORDS.alice)
  await expect(alice.topic('private')).rejects.toThrow('TOPIC_AUTHORIZATION_FAILED')
  await expect(alice.consume({ group: 'g', topics: ['private'] }, () => {}).closed).rejects.toThrow(
    'TOPIC_AUTHORIZATION_FAILED',
  )
  await expect(alice.transaction('t', () => {})).rejects.toThrow('TRANSACTIONAL_ID_AUTHORIZATION_FAILED')
  await alice.close()
})

test('a worker with narrow rights takes no job, and names the right and the options that do without', async () => {
  const properties = authority.write(propertiesOf(authority.clientSettings('SASL_SSL', 'admin')).join('\n'))
  const allow = async (rights: string) =>
    expect(
      (await millrace(`acl add --principal User:bob ${rights} --command-config ${properties}`, cluster.bootstrap))[0],
    ).toBe('exit 0')
  await (await log.topic('narrow', { partitions: 1 })).appendMany(0, [{ value: 'waiting' }])
  await using bob = await as('bob', PASSWORDS.bob)
  const seen: string[] = []
  const work = (options = {}) =>
    bob.work({ group: 'narrow', topics: ['narrow'], ...options }, (job) => {
      seen.push(`${job.value}`)
      if (`${job.value}` === 'bad') job.reject()
    })
  const refusal = () => work().closed.catch(({ message }) => message)

  await allow('--consumer --topic narrow --group narrow')
  const waivers = "pass isolation: 'read_uncommitted', deadLetterTopic: null, holdRetention: false"
  await expect.poll(refusal).toMatch(new RegExp(`right DescribeConfigs on it.*${waivers}`))
  expect(seen).toEqual([])
  const bare = work({ isolation: 'read_uncommitted', deadLetterTopic: null, holdRetention: false })
  await expect.poll(() => seen).toEqual(['waiting'])
  await bare.close()

  await allow('--operation DescribeConfigs --group narrow')
  await expect.poll(refusal).toMatch(/right AlterConfigs on it/)
  await allow('--operation AlterConfigs --group narrow')
  await expect.poll(refusal).toMatch(/topic dlq.narrow: .*right Create on it/)
  await allow('--operation Create --operation Write --operation DescribeConfigs --topic dlq.narrow')
  await (await log.topic('narrow')).send({ value: 'bad' })
  await retry(async () => {
    const worker = work()
    await Promise.race([worker.ready(), worker.closed])
  })
  await expect.poll(async () => valuesIn(await log.topic('dlq.narrow'))).toEqual(['bad'])
})
