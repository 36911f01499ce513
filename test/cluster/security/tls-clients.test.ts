import { X509Certificate } from 'node:crypto'
import { expect, test } from 'vitest'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { identifyClient } from '../../../src/cluster/security/tls-clients.ts'
import { TestAuthority } from '../../kit/certificates.ts'
import { propertiesOf } from '../../kit/settings.ts'

test('a handshake that outlasts the removal of its CA is rejected', async () => {
  const kept = new TestAuthority()
  const removed = new TestAuthority('removed')
  try {
    const { settings } = loadSettings({ overrides: propertiesOf(kept.brokerSettings('SSL')) })
    const truststores = { atBegin: kept.issuer.cert + removed.issuer.cert, now: kept.issuer.cert }
    const identify = (authority: TestAuthority) =>
      identifyClient(settings, 'SSL', new X509Certificate(authority.issue('alice').cert).raw, truststores)
    expect(identify(kept)).toMatchObject({ principal: 'User:CN=alice' })
    expect(identify(removed)).toContain('has left the truststore')
  } finally {
    await Promise.all([kept.remove(), removed.remove()])
  }
})
