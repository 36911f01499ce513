// What the brokers write for a user counts against that user's `producer_byte_rate`, and delays nobody else.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Users } from '../../apps/cli/security/users.ts'
import { SecuredCluster } from '../../apps/console/secured-cluster.ts'
import { createTopics, valuesIn } from '../../kit/admin.ts'
import { PASSWORDS } from '../../kit/certificates.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { bearer, send } from '../../kit/http.ts'
import { freePort } from '../../kit/ports.ts'
import { basic } from '../../services/registry/rest.ts'

/** At the quota below, this takes far longer than any test. */
const LARGE = 'x'.repeat(200_000)
const registryPort = await freePort()

class WithRegistry extends SecuredCluster {
  override settingsOf(id: number) {
    const registry = { 'millrace.schema.registry.listener': `127.0.0.1:${registryPort}` }
    return { ...super.settingsOf(id), ...(id === 1 && registry) }
  }
}

const cluster = new WithRegistry(temporaryDirectory('quotas'), {
  'share.coordinator.state.topic.num.partitions': 1,
  'millrace.balance.mode': 'plan',
})
const ca = cluster.authority.issuer.cert
let users: Users

/** The letters go to another broker, by the connection that node 1 has for all users. */
async function createQueue(user: 'alice' | 'bob', jobs: string): Promise<void> {
  const takesLetters = { 'errors.deadletterqueue.group.enable': true }
  const topics = [
    { name: user, assignments: [[1]] },
    { name: `dlq.${user}`, assignments: [[2]], configs: takesLetters },
  ]
  await cluster.withClient(1, (admin) => createTopics(admin, topics))
  const letters = `errors.deadletterqueue.topic.name=dlq.${user} errors.deadletterqueue.copy.record.enable=true`
  await users.prepare(`config set --group ${user} share.auto.offset.reset=earliest ${letters}`)
  await users.run('admin', `produce ${user}`, jobs)
  await users.give(user, `All topic ${user}*`, `All topic dlq.${user}`, `All group ${user}*`)
}

beforeAll(async () => {
  await cluster.startAll()
  users = new Users(cluster.portOf(1), cluster.authority)
  await createQueue('alice', `${LARGE}\n${LARGE}\n`)
  await createQueue('bob', 'small\n')
}, 60_000)
afterAll(() => cluster.close().finally(() => removeDirectory(cluster.directory)))

/** The nodes log in as `admin`, to whom this applies too. */
const limitAll = () => users.prepare('quota set --default-user producer_byte_rate=200')
const lift = () => users.prepare('quota delete --default-user')
const lettersOf = (user: string) => cluster.withClient(2, (admin) => valuesIn(admin, `dlq.${user}`, 0))

test("dead letters wait for their worker's quota, and say so", async () => {
  await limitAll()
  await users.run('alice', 'consume alice --share alice --count 2 --reject')
  await expect.poll(() => users.run('admin', 'group describe alice')).toContain('used up their producer_byte_rate')
  await users.run('bob', 'consume bob --share bob --count 1 --reject')
  await expect.poll(() => lettersOf('bob')).toEqual(['small'])
  expect(await lettersOf('alice')).toHaveLength(1)

  await lift()
  await expect.poll(() => lettersOf('alice')).toHaveLength(2)
  // No SCRAM user has made the cluster's secret, so the first letter has had the controller make it.
  expect(await users.run('admin', 'consume dlq.alice --until-end --show headers')).toContain('__dlq.errors.seal')
})

test("a new schema waits for its user's quota, and a known one does not", async () => {
  await limitAll()
  const register = async (user: 'admin' | 'bob', subject: string, doc: string) => {
    const body = JSON.stringify({ schema: JSON.stringify({ type: 'record', name: 'R', doc, fields: [] }) })
    const headers = { ...basic(user, PASSWORDS[user]), 'content-type': 'application/json' }
    return (await send(registryPort, `/subjects/${subject}/versions`, { ca, headers, body })).status
  }
  expect(await register('bob', 'bob1', LARGE)).toBe(200)
  expect(await register('bob', 'bob2', 'new')).toBe(429)
  expect(await register('bob', 'bob1', LARGE)).toBe(200)
  expect(await register('admin', 'other', 'new')).toBe(200)
  await lift()
})

test("a console's retry that a quota pauses holds up no other group's", async () => {
  const api = (path: string, body: object, token = '') =>
    send(cluster.httpPortOf(1), `/console/api/${path}`, { ca, headers: bearer(token), body: JSON.stringify(body) })
  const retryOf = async (user: 'alice' | 'bob') => {
    const { token } = JSON.parse((await api('login', { user, password: PASSWORDS[user] })).text)
    return (offset: number) => api('retry-job', { group: user, partition: 0, offset }, token)
  }
  const ofAlice = await retryOf('alice')
  await users.prepare('quota set --user alice consumer_byte_rate=100')
  // The first letter uses her quota up, and her retries then wait until the cluster closes.
  for (const offset of [0, 1]) ofAlice(offset).catch(() => undefined)
  const ofBob = await retryOf('bob')
  expect((await ofBob(0)).status).toBe(200)
})
