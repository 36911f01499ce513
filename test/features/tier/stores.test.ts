// The stores, and their settings. minio.test.ts has a real server for S3.
import { once } from 'node:events'
import { existsSync, rmSync } from 'node:fs'
import { createServer, type IncomingHttpHeaders } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { realDisk } from '../../../src/base/lib/real-env.ts'
import { MemoryStore } from '../../../src/features/tier/service/stores/memory-store.ts'
import { probeConditions } from '../../../src/features/tier/service/stores/probe.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { SECRET, storeOf } from './buckets.ts'
import { expectContract } from './store-contract.ts'

const files = temporaryDirectory('store')
afterAll(() => removeDirectory(files))

const stores = {
  memory: () => new MemoryStore(),
  directory: () => storeOf({ 'millrace.tier.url': `file://${files}/` }),
}

test.each(Object.entries(stores))('%s keeps the contract of stores', (name, open) => expectContract(open(), name))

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
