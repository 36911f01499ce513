import { afterAll, expect, test } from 'vitest'
import { securityFindings } from '../../../../src/apps/cli/doctor/security-findings.ts'
import { loadSettings } from '../../../../src/base/config/settings.ts'
import { TestAuthority } from '../../../kit/certificates.ts'
import { type NodeSettings, propertiesOf } from '../../../kit/settings.ts'
import { TestBroker } from '../../../kit/test-broker.ts'
import { millrace } from '../millrace.ts'

const DAY_MS = 86_400_000
const START_MS = Date.UTC(2030, 0, 1)
const authority = new TestAuthority()
afterAll(() => authority.remove())

const secured = {
  ...authority.brokerSettings('SASL_SSL'),
  'ssl.keystore.location': authority.issue('node', { notBefore: START_MS, days: 90 }).keystore,
}

function wrong(given: NodeSettings, day = 1): string[] {
  const { settings } = loadSettings({ overrides: propertiesOf(given) })
  const findings = securityFindings(settings, START_MS + day * DAY_MS).filter(({ state }) => state !== 'good')
  return findings.map(({ name, state, found }) => `${name} ${state}: ${found}`)
}

test('a certificate is reported a month before its end, outside its dates, and if it cannot be read', () => {
  expect(wrong(secured, 59)).toEqual([])
  expect(wrong(secured, 61)).toEqual(['certificate of SASL_SSL advice: valid until 2030-04-01'])
  expect(wrong(secured, 91)).toEqual(['certificate of SASL_SSL bad: expired on 2030-04-01'])
  expect(wrong(secured, -1)).toEqual(['certificate of SASL_SSL bad: valid only from 2030-01-01'])
  expect(wrong({ ...secured, 'ssl.keystore.location': authority.write('no key') })).toEqual([
    'certificate of SASL_SSL bad: cannot be read',
  ])
})

test('the HTTP port of a secured node needs TLS and a metrics token beyond loopback', () => {
  const exposed = { ...secured, 'millrace.http.listener': '0.0.0.0:9644' }
  expect(wrong(exposed)).toEqual(['HTTP port advice: 0.0.0.0:9644'])
  expect(
    wrong({ ...exposed, 'millrace.http.ssl': true, 'millrace.http.metrics.token': 'a-token-of-some-length' }),
  ).toEqual([])
})

test('an open listener is advice in doctor and in status, and a metric', async () => {
  expect(wrong({ listeners: 'PLAINTEXT://127.0.0.1:0' })).toEqual([])
  // The address is loopback, but the broker does not recognize this spelling, and so treats it as reachable by others.
  const open = { listeners: 'PLAINTEXT://127.1:0', 'advertised.listeners': 'PLAINTEXT://127.0.0.1:0' }
  expect(wrong(open)).toEqual(['open listeners advice: PLAINTEXT'])
  const broker = await TestBroker.start({ ...open, 'millrace.shards': 1, 'millrace.http.listener': '127.0.0.1:0' })
  try {
    const lines = await millrace('status', `127.0.0.1:${broker.port}`)
    expect([lines[0], lines.at(-1)]).toEqual([
      'exit 0',
      expect.stringMatching(/^advice: whoever .*: PLAINTEXT of node 1\./),
    ])
    expect(await broker.metrics('millrace_listener_open')).toEqual([1])
  } finally {
    await broker.destroy()
  }
})
