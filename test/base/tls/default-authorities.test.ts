// Without a truststore, a client trusts what Node trusts.
import { afterAll, expect, test } from 'vitest'
import { millraceCommand } from '../../kit/broker-process.ts'
import { TestAuthority } from '../../kit/certificates.ts'
import { run } from '../../kit/run.ts'
import { TestBroker } from '../../kit/test-broker.ts'

const authority = new TestAuthority()
const stranger = new TestAuthority('another authority')
const broker = await TestBroker.start({ ...authority.brokerSettings('SSL'), 'millrace.shards': 1 })

afterAll(async () => {
  await broker.destroy()
  await Promise.all([authority.remove(), stranger.remove()])
})

async function listTopics(extraCertificates: string, settings = ''): Promise<string> {
  const file = authority.write(`security.protocol=SSL\n${settings}`)
  const command = millraceCommand(['topic', 'list', '-b', `127.0.0.1:${broker.port}`, '--command-config', file])
  const { code, stderr } = await run(command, { env: { NODE_EXTRA_CA_CERTS: extraCertificates } })
  return `exit ${code} ${stderr}`
}

test('the authorities of NODE_EXTRA_CA_CERTS are trusted', async () => {
  expect(await listTopics(authority.write(stranger.issuer.cert + authority.issuer.cert))).toMatch('exit 0')
})

test('a truststore replaces them, and a file that is missing adds none', async () => {
  const truststore = `ssl.truststore.type=PEM\nssl.truststore.location=${stranger.truststore}`
  expect(await listTopics(authority.truststore, truststore)).toMatch('not from a trusted CA')
  expect(await listTopics(`${authority.truststore}.missing`)).toMatch('not from a trusted CA')
})
