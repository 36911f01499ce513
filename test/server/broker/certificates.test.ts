// Certificates are renewed while a node runs, and a store that must not be used leaves the one before it.

import { sign, X509Certificate } from 'node:crypto'
import { rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { createLog } from '../../../src/base/observe/log.ts'
import { decode, encode, partsOf, sequence, Tag, universal } from '../../../src/base/tls/asn1.ts'
import { createAuthority, type Issued, issueCertificate } from '../../../src/base/tls/issue.ts'
import { RESOURCE_BROKER } from '../../../src/cluster/metadata/configs.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { Certificates, type NodeTls } from '../../../src/server/broker/security/certificates.ts'
import { TestAuthority } from '../../kit/certificates.ts'
import { type NodeSettings, propertiesOf } from '../../kit/settings.ts'

const authority = new TestAuthority()
afterAll(() => authority.remove())
const LOCATION = 'listener.name.ssl.ssl.keystore.location'
const HOUR_MS = 3_600_000

/** A node with one SSL listener. Its clock stands still, and `poll` lets it look at its files once. */
function running(more: NodeSettings = {}) {
  const first = authority.issue('node')
  const overrides = propertiesOf({
    ...authority.brokerSettings('SSL'),
    'ssl.keystore.location': first.keystore,
    ...more,
  })
  const lines: string[] = []
  const renewals: NodeTls[] = []
  const log = createLog({
    level: 'info',
    thread: 'main',
    stream: { write: (line) => void lines.push(JSON.parse(line).msg) },
  })
  let wake = () => {}
  let onAsleep = () => {}
  const time = { wallMs: Date.now() }
  const sleep = () =>
    new Promise<void>((resolve) => {
      wake = resolve
      onAsleep()
    })
  const certificates = new Certificates(
    loadSettings({ overrides }).settings,
    { nowMs: () => 0, wallMs: () => time.wallMs, sleep },
    log,
  )
  certificates.onRenewed((tls) => renewals.push(tls))
  onTestFinished(() => certificates.close())
  const poll = () =>
    new Promise<void>((resolve) => {
      onAsleep = resolve
      wake()
    })
  return { first, certificates, lines, renewals, time, poll, served: () => certificates.current.listeners.SSL!.cert }
}

function imageWith(nodeId: string, configs: Record<string, string>): MetadataImage {
  const image = new MetadataImage()
  const records = Object.entries(configs).map(([name, value]) => {
    return { type: 'ConfigRecord', resourceType: RESOURCE_BROKER, resourceName: nodeId, name, value } as const
  })
  image.apply({ offset: 0, epoch: 0, records })
  return image
}

test('a changed file and a swapped link renew both sides of a listener, and an unchanged file nothing', async () => {
  const link = join(authority.directory, 'link')
  const [first, second, third] = [1, 2, 30].map((days) => authority.issue('node', { days }))
  symlinkSync(first!.keystore, link)
  const { certificates, renewals, lines, poll, time } = running({ 'ssl.keystore.location': link })
  await poll()
  expect(renewals).toEqual([])
  writeFileSync(first!.keystore, second!.key + second!.cert)
  await poll()
  rmSync(link)
  symlinkSync(third!.keystore, link)
  await poll()
  await poll()
  expect(renewals.map(({ listeners, toBrokers }) => [listeners.SSL!.cert, toBrokers!.cert])).toEqual([
    [second!.cert, second!.cert],
    [third!.cert, third!.cert],
  ])
  expect(lines).toEqual(Array(2).fill('the certificates of SSL are renewed for new connections'))
  expect(
    certificates.expiries().map(({ listener, wallMs }) => [listener, Math.round((wallMs - time.wallMs) / HOUR_MS)]),
  ).toEqual([['SSL', 720]])
})

test.each([
  ['without its END line', () => authority.issue('node').key.slice(0, 50)],
  ['belongs to none of its certificates', () => authority.issue('node').key + authority.issue('node').cert],
  ['expired at 2020-01-08', () => authority.issue('node', { notBefore: Date.UTC(2020, 0) })],
  ['has the subject CN=other instead of CN=node', () => authority.issue('other')],
  ['without IP Address:127.0.0.1', () => authority.issue('node', { hosts: ['localhost', '::1', 'more.test'] })],
])('a keystore "%s" is logged once, and the next good one is taken', async (words, make) => {
  const { first, lines, poll, served } = running()
  const bad = make()
  writeFileSync(first.keystore, typeof bad === 'string' ? bad : bad.key + bad.cert)
  await poll()
  await poll()
  expect(lines).toEqual([expect.stringMatching(`^ssl.keystore.location=${first.keystore} .*${words}.* stay in use$`)])
  expect(served()).toBe(first.cert)
  const good = authority.issue('node')
  writeFileSync(first.keystore, good.key + good.cert)
  await poll()
  expect(served()).toBe(good.cert)
})

test('settings allow another subject and fewer hosts, and a certificate from the future is taken when its time comes', async () => {
  const { first, lines, poll, served, time } = running({ 'ssl.allow.dn.changes': true, 'ssl.allow.san.changes': true })
  time.wallMs -= 2 * HOUR_MS
  const next = authority.issue('other', { hosts: [], notBefore: time.wallMs + HOUR_MS })
  writeFileSync(first.keystore, next.key + next.cert)
  await poll()
  await poll()
  expect([served(), lines]).toEqual([first.cert, [expect.stringContaining('is not valid before')]])
  time.wallMs += 2 * HOUR_MS
  await poll()
  expect(served()).toBe(next.cert)
})

test('a missing store stops the start; an expired certificate is logged, and its truststore is still renewed', async () => {
  expect(() => running({ 'ssl.keystore.location': '/no/such/file' })).toThrow(
    'ssl.keystore.location=/no/such/file cannot be read',
  )
  const truststore = authority.write(authority.issuer.cert)
  const { certificates, lines, poll } = running({
    'ssl.keystore.location': authority.issue('node', { notBefore: Date.UTC(2020, 0) }).keystore,
    'ssl.truststore.location': truststore,
    'ssl.client.auth': 'required',
  })
  expect(lines).toEqual([expect.stringMatching(/expired at .*: peers will refuse it$/)])
  const both = authority.issuer.cert + createAuthority('next', 1).cert
  writeFileSync(truststore, both)
  await poll()
  expect(certificates.current.listeners.SSL!.ca).toBe(both)
})

test('stored settings of this node override its file while they exist, and their files are watched too', async () => {
  const { first, certificates, poll, served } = running()
  const second = authority.issue('node')
  const third = authority.issue('node')
  for (const others of ['2', '']) await certificates.follow(imageWith(others, { [LOCATION]: second.keystore }))
  expect(served()).toBe(first.cert)
  await certificates.follow(imageWith('1', { [LOCATION]: second.keystore }))
  expect(served()).toBe(second.cert)
  await poll()
  writeFileSync(second.keystore, third.key + third.cert)
  await poll()
  expect(served()).toBe(third.cert)
  await certificates.follow(
    imageWith('1', {
      'listener.name.ssl.ssl.keystore.key': second.key,
      'listener.name.ssl.ssl.keystore.certificate.chain': second.cert,
    }),
  )
  expect(served()).toBe(second.cert)
  await certificates.follow(imageWith('1', {}))
  expect(served()).toBe(first.cert)
})

const AMONG_PEERS = {
  'process.roles': 'broker',
  'controller.quorum.bootstrap.servers': '127.0.0.1:9',
  'controller.listener.names': 'C',
  'listener.security.protocol.map': 'SSL:SSL,C:PLAINTEXT',
  'inter.broker.listener.name': 'SSL',
  'ssl.client.auth': 'required',
}
const nextAuthority = createAuthority('next', 1)
const ofNextAuthority = issueCertificate(nextAuthority, {
  subject: 'node',
  hosts: ['localhost', '127.0.0.1', '::1'],
  days: 1,
})

/** Issues a node's certificate that has code signing in place of this use. */
function without(use: 'serverAuth' | 'clientAuth'): Issued {
  const { key, cert } = authority.issue('node')
  const hex = new X509Certificate(cert).raw.toString('hex')
  const changed = hex.replace(`2b060105050703${use === 'serverAuth' ? '01' : '02'}`, '2b06010505070303')
  const [body, algorithm] = partsOf(decode(Buffer.from(changed, 'hex')))
  const signature = universal(Tag.BitString, Uint8Array.of(0, ...sign('sha256', encode(body!), authority.issuer.key)))
  return { key, cert: `${new X509Certificate(encode(sequence(body!, algorithm!, signature)))}` }
}

test.each([
  ['every client would refuse .* purpose', without('serverAuth')],
  ['every listener that asks for certificates would refuse .* purpose', without('clientAuth')],
  ['a client with this truststore would refuse .*unable to', ofNextAuthority],
  ["does not match certificate's altnames", authority.issue('node', { hosts: ['localhost'] })],
])('a certificate is taken neither from a file nor from a request if "%s"', async (words, { key, cert }) => {
  const { first, certificates, lines, poll, served } = running({ ...AMONG_PEERS, 'ssl.allow.san.changes': true })
  expect(await certificates.validate(new Map([[LOCATION, authority.write(key + cert)]]), [LOCATION])).toMatch(
    new RegExp(words),
  )
  writeFileSync(first.keystore, key + cert)
  await poll()
  expect([served(), lines]).toEqual([first.cert, [expect.stringMatching(words)]])
})

test.each([
  ['nobody asks the node for a certificate', { ...AMONG_PEERS, 'ssl.client.auth': 'none' }, without('clientAuth')],
  ['the node has no peers', { 'ssl.client.auth': 'required' }, ofNextAuthority],
  [
    'the truststore is only about others',
    { ...AMONG_PEERS, 'ssl.truststore.location': authority.write(nextAuthority.cert) },
    authority.issue('node'),
  ],
])('no trial stands in the way if %s', async (_, settings, { key, cert }) => {
  const { first, poll, served } = running(settings)
  writeFileSync(first.keystore, key + cert)
  await poll()
  expect(served()).toBe(cert)
})

test('an authority changes only by way of a truststore with both, but stored settings of both stores apply after a start', async () => {
  const truststore = authority.write(authority.issuer.cert)
  const { first, certificates, lines, poll, served } = running({
    ...AMONG_PEERS,
    'ssl.truststore.location': truststore,
  })
  writeFileSync(first.keystore, ofNextAuthority.key + ofNextAuthority.cert)
  writeFileSync(truststore, nextAuthority.cert)
  await poll()
  expect([served(), lines]).toEqual([
    first.cert,
    [expect.stringContaining('would refuse nodes that are not renewed yet')],
  ])
  for (const ca of [authority.issuer.cert + nextAuthority.cert, nextAuthority.cert]) {
    writeFileSync(truststore, ca)
    await poll()
    expect(certificates.current.toBrokers).toMatchObject({ cert: ofNextAuthority.cert, ca })
  }

  const restarted = running(AMONG_PEERS)
  await restarted.certificates.follow(
    imageWith('1', { [LOCATION]: first.keystore, 'listener.name.ssl.ssl.truststore.location': truststore }),
  )
  expect(restarted.served()).toBe(ofNextAuthority.cert)
})
