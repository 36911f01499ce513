import { afterAll, expect, test } from 'vitest'
import { AUTHORIZER_SETTINGS, PASSWORDS, TestAuthority } from '../../kit/certificates.ts'
import { Cluster, connect, QUICK_GROUPS } from './package.ts'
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
