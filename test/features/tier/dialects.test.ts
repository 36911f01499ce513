// Buckets that are busy, or differ from S3.
import { expect, test } from 'vitest'
import { probeConditions } from '../../../src/features/tier/service/stores/probe.ts'
import type { BucketResponse } from './buckets.ts'
import { storeOf } from './buckets.ts'
import { bucket } from './node.ts'

type Respond = Awaited<ReturnType<typeof bucket>>['respond']

async function storeWith(respond: Respond) {
  return storeOf(Object.assign(await bucket(), { respond }).settings)
}

test.each<[BucketResponse | null]>([[[500]], [[503]], [[429]], [[400, '<Code>RequestTimeout</Code>']], [null]])(
  'each kind of request is sent again after %j, also if it had taken effect',
  async (failure) => {
    const seen = new Set<string>()
    const store = await storeWith(async ({ method, url }, serve) => {
      const response = await serve()
      return seen.size === seen.add(`${method} ${url}`).size ? response : failure
    })
    expect(await store.put('a', Buffer.from('one'), null)).toBe((await store.get('a'))!.etag)
    expect(await store.list('')).toEqual(['a'])
    seen.clear()
    expect(await store.put('a', Buffer.from('two'), null)).toBeNull()
    await store.remove('a')
    expect(await store.get('a')).toBeNull()
  },
)

test.each<[BucketResponse]>([[[403]], [[503, '', { 'retry-after': '3600' }]]])(
  '%j is reported at once',
  async (response) => {
    let requests = 0
    const store = await storeWith(async () => (++requests ? response : null))
    await expect(store.get('a')).rejects.toThrow(`status ${response[0]}`)
    expect(requests).toBe(1)
  },
)

let puts = 0
const dialects: Record<string, Respond> = {
  'If-Match without quotes': ({ headers }, serve) => {
    if (headers['if-match']) headers['if-match'] = `"${headers['if-match']}"`
    return serve()
  },
  'weak etags': (_, serve) =>
    serve().then(([status, body = '', headers]) => [status, body, { etag: `W/${headers?.etag}` }]),
  'no etag for a PUT': ({ method }, serve) => serve().then((response) => (method === 'PUT' ? [response[0]] : response)),
  'no checksums': async ({ headers }, serve) =>
    headers['x-amz-checksum-crc32c'] ? [400, "Unsupported header 'x-amz-checksum-crc32c'"] : serve(),
  'throttled rivals': async ({ method }, serve) =>
    method === 'PUT' && ++puts > 2 && puts < 10 ? [429, '', { 'retry-after': '60' }] : serve(),
}

test.each(Object.entries(dialects))('a store with %s fences', async (name, respond) => {
  const store = await storeWith(respond)
  await probeConditions(store, name)
  await store.put('a', Buffer.from('one'), null)
  const { etag } = (await store.get('a'))!
  expect(await store.put('a', Buffer.from('two'), etag)).toBe((await store.get('a'))!.etag)
  expect(await store.put('a', Buffer.from('three'), etag)).toBeNull()
})

test.each([
  ['<NextContinuationToken>x&amp;&#43;</NextContinuationToken>', 'continuation-token=x%26%2B'],
  ['', 'marker=a'],
])('a truncated list with "%s" goes on with %s', async (token, query) => {
  const store = await storeWith(async ({ url }) => [
    200,
    `<ListBucketResult>${url!.includes(query) ? '<Key>b</Key>' : `<Key>a</Key><IsTruncated>true</IsTruncated>${token}`}</ListBucketResult>`,
  ])
  expect(await store.list('')).toEqual(['a', 'b'])
})

test('a list is read as XML', async () => {
  const keys = ['<![CDATA[a<b]]>', 'c&#x1F600;', 'd<!-- <Key>e</Key> -->'].map(
    (key) => `<Contents><Key >${key}</Key></Contents>`,
  )
  const head = '<?xml version="1.0"?>\n<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Prefix/>'
  const store = await storeWith(async () => [200, `${head}${keys.join('')}</ListBucketResult>`])
  expect(await store.list('')).toEqual(['a<b', 'c😀', 'd'])
})

test.each(['', '<html></html>', '<ListBucketResult><Key>a</Key>'])(
  '%j does not pass for a short list',
  async (body) => {
    const store = await storeWith(async () => [200, body])
    await expect(store.list('')).rejects.toThrow('has not responded with a list of objects')
  },
)

test('a list that never ends is an error', async () => {
  const store = await storeWith(async () => [
    200,
    '<ListBucketResult><Key>a</Key><IsTruncated>true</IsTruncated></ListBucketResult>',
  ])
  await expect(store.list('')).rejects.toThrow('cannot be listed to its end')
})

test('a store that was caught once stays refused, also for another process', async () => {
  const lax = await bucket()
  const { respond } = lax
  lax.respond = (request, serve) => respond(Object.assign(request, { headers: {} }), serve)
  await expect(probeConditions(storeOf(lax.settings), 'lax')).rejects.toThrow('does not honour')
  lax.respond = respond
  await expect(probeConditions(storeOf(lax.settings), 'lax')).rejects.toThrow('delete its object .cluster/refused')
  lax.objects.delete('.cluster/refused')
  await probeConditions(storeOf(lax.settings), 'lax')
})
