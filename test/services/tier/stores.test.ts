// One contract for all stores.
import { once } from 'node:events'
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingHttpHeaders } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { realDisk } from '../../../src/base/lib/real-env.ts'
import { MemoryStore } from '../../../src/services/tier/stores/memory-store.ts'
import { probeConditions } from '../../../src/services/tier/stores/probe.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { hasMinio, keysIn, type Minio, SECRET, startMinio, storeOf } from '../../kit/object-store.ts'

const directory = temporaryDirectory('minio')
const files = temporaryDirectory('store')
let minio: Minio
beforeAll(async () => {
  if (hasMinio) minio = await startMinio(directory)
})
afterAll(async () => {
  await minio?.close()
  await Promise.all([directory, files].map(removeDirectory))
})

const stores = {
  memory: () => new MemoryStore(),
  directory: () => storeOf({ 'millrace.tier.url': `file://${files}/` }),
  ...(hasMinio && { s3: () => storeOf(minio.settings('a/b=c')) }),
}

test.each(Object.entries(stores))('%s: conditions, ranges, lists and removals', async (name, open) => {
  const store = open()
  await probeConditions(store, name)
  expect(await store.get('t/0/manifest')).toBeNull()
  const first = await store.put('t/0/manifest', Buffer.from('one'), null)
  expect(await store.get('t/0/manifest')).toMatchObject({ bytes: Buffer.from('one'), etag: first })
  expect(await store.put('t/0/manifest', Buffer.from('two'), first)).not.toBeNull()
  for (const stale of [first, null]) expect(await store.put('t/0/manifest', Buffer.from('three'), stale)).toBeNull()
  await store.put('t/1/a.log', Buffer.from('0123456789'))
  expect(`${(await store.get('t/1/a.log', { position: 3, length: 4 }))!.bytes}`).toBe('3456')
  expect(await keysIn(store)).toEqual(['t/0/manifest', 't/1/a.log'])
  for (const _ of [1, 2]) await store.remove('t/1/a.log')
  expect(await keysIn(store)).toEqual(['t/0/manifest'])
  store.close()
})

test('a store that ignores conditions is refused by name', async () => {
  const store = new MemoryStore()
  store.put = (key, bytes) => MemoryStore.prototype.put.call(store, key, bytes)
  await expect(probeConditions(store, 's3://lax')).rejects.toThrow('s3://lax does not honour If-Match')
})

test('a missing directory is an error, and no empty store', async () => {
  await expect(storeOf({ 'millrace.tier.url': `file://${files}/unmounted` }).get('t/0/manifest')).rejects.toThrow(
    'unmounted',
  )
})

test.runIf(hasMinio).each([
  ['millrace.tier.url', 's3://misspelt', 'NoSuchBucket'],
  ['millrace.tier.s3.secret.access.key', 'wrong', 'SignatureDoesNotMatch'],
])('a wrong %s is named', async (key, value, message) => {
  await expect(storeOf({ ...minio.settings('x'), [key]: value }).get('t/0/manifest')).rejects.toThrow(message)
})

test.each([
  [{ 'remote.log.storage.system.enable': 'TRUE' }, 'needs millrace.tier.url'],
  [{ 'remote.log.storage.system.enable': 'false', 'millrace.tier.url': 's3://b' }, 'contradicts'],
  [{ 'millrace.tier.url': '/srv/tier' }, 'is neither file:///path'],
  [{ 'millrace.tier.url': 's3://b/../c' }, 'is neither file:///path'],
  [{ 'millrace.tier.url': 's3://b', 'millrace.tier.s3.endpoint': 'minio:9000' }, 'is not https://'],
  [
    { 'millrace.tier.url': 's3://b', 'millrace.tier.s3.secret.access.key': 'sesame' },
    /^(?!.*sesame).*needs millrace.tier.s3.access/,
  ],
])('%j is refused', (settings, message) => {
  expect(() => storeOf(settings)).toThrow(message)
})

test.runIf(hasMinio)("without keys, AWS's credential chain finds a profile", async () => {
  const path = `${directory}/credentials`
  writeFileSync(path, `[tier]\naws_access_key_id = dummy\naws_secret_access_key = ${SECRET}\n`)
  const environment = {
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_PROFILE: 'tier',
    AWS_SHARED_CREDENTIALS_FILE: path,
    AWS_CONFIG_FILE: `${directory}/none`,
  }
  for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value)
  onTestFinished(() => void vi.unstubAllEnvs())
  const store = storeOf(
    Object.fromEntries(Object.entries(minio.settings('chain')).filter(([key]) => !key.includes('key'))),
  )
  await store.put('a', Buffer.from('one'))
  expect(await keysIn(store)).toEqual(['a'])
})

test('a PUT does without its checksum after 501, has lost after 409, and names a full bucket', async () => {
  const statuses = [501, 200, 409, 507]
  const seen = [] as IncomingHttpHeaders[]
  const server = createServer(({ headers }, response) => {
    seen.push(headers)
    response.writeHead(statuses.shift()!, { etag: 'tag' }).end('<Code>StorageFull</Code>')
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const store = storeOf({
    'millrace.tier.url': 's3://history',
    'millrace.tier.s3.endpoint': `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    'millrace.tier.s3.access.key.id': 'dummy',
    'millrace.tier.s3.secret.access.key': SECRET,
  })
  const put = () => store.put('a', Buffer.from('one'), null)
  expect([await put(), await put()]).toEqual(['tag', null])
  await expect(put()).rejects.toThrow('refused a PUT with status 507 StorageFull')
  expect(seen.map((headers) => 'x-amz-checksum-crc32c' in headers)).toEqual([true, false, false, false])
})

test('a directory that vanishes during a put is not created again, as an empty store', async () => {
  const root = temporaryDirectory('store')
  const fsync = vi
    .spyOn(realDisk, 'syncDirectory')
    .mockImplementationOnce(async () => rmSync(root, { recursive: true }))
  onTestFinished(() => fsync.mockRestore())
  await expect(storeOf({ 'millrace.tier.url': `file://${root}` }).put('a/b/c', Buffer.from('x'))).rejects.toThrow(root)
  expect(existsSync(root)).toBe(false)
})
