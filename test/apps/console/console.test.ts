// The console of a running broker, over HTTP.

import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Messages } from '../../../src/apps/console/records/responses.ts'
import type { ConfigRow, GroupResponse, Page, TopicRow } from '../../../src/apps/console/responses.ts'
import { batchOf } from '../../kit/batches.ts'
import { AUTHORIZER_SETTINGS } from '../../kit/certificates.ts'
import { createTopic, produce } from '../../kit/client.ts'
import { commit, findCoordinators } from '../../kit/group-client.ts'
import { bearer, type RequestOptions, send } from '../../kit/http.ts'
import { TestBroker } from '../../kit/test-broker.ts'

const TOKEN = 'a-token-of-some-length'
const BEARER = bearer(TOKEN)

describe('on loopback', () => {
  let broker: TestBroker
  beforeAll(async () => {
    broker = await TestBroker.start({
      'millrace.shards': 1,
      'millrace.http.listener': '127.0.0.1:0',
      'millrace.http.token': TOKEN,
    })
    const client = await broker.connect()
    await createTopic(client, 'orders', 2)
    await createTopic(client, 'parcels', 1)
    for (let i = 0; i < 30; i++) await produce(client, 'orders', i % 2, batchOf([`<b>${i}</b>`, `${i}`]))
    await findCoordinators(client, ['<i>readers</i>'])
    expect(await commit(client, '<i>readers</i>', 'orders', { 0: 10 })).toEqual([0])
  })
  afterAll(() => broker.destroy())

  const get = (path: string, requested?: RequestOptions) =>
    send(broker.httpPort, `/console/${path}`, { headers: BEARER, ...requested })
  const json = async <Value>(path: string): Promise<Value> => {
    const { status, text } = await get(`api/${path}`)
    expect([status, text]).toEqual([200, expect.anything()])
    return JSON.parse(text) as Value
  }
  const post = (what: string, body: unknown, headers = {}) =>
    get(`api/${what}`, { headers, body: JSON.stringify(body) })

  test('browsers are redirected to a page that may run nothing but its own script', async () => {
    const led = await send(broker.httpPort, '/', { headers: { accept: 'text/html,*/*' } })
    expect([led.status, led.headers.location]).toEqual([302, 'console/'])
    const { status, headers, text } = await get('')
    expect(status).toBe(200)
    expect(headers['content-security-policy']).toMatch(/default-src 'none'; script-src 'self';.*frame-ancestors 'none'/)
    expect(headers['x-content-type-options']).toBe('nosniff')
    expect(headers['set-cookie']).toBeUndefined()
    expect(text).not.toMatch(/<script>|<style|style=|\son\w+=/)
    for (const file of ['console.js', 'console.css', 'icon.svg']) expect((await get(file)).status, file).toBe(200)
    for (const file of ['../console.js', '%2e%2e/console-worker.js', 'constructor', 'none.js']) {
      expect((await get(file)).status, file).toBe(404)
    }
  })

  test('topics are searched and sorted, and a response has only one page', async () => {
    const all = await json<Page<TopicRow>>('topics?limit=1&sort=partitions&order=down')
    expect(all).toEqual({ rows: [expect.objectContaining({ topic: 'orders', partitions: 2 })], found: 2, total: 2 })
    const { rows } = await json<Page<TopicRow>>('topics?search=PARC')
    expect(rows.map(({ topic }) => topic)).toEqual(['parcels'])
    const { length } = (await json<ConfigRow[]>('configs?topic=orders')).filter(({ name }) => name === 'retention.ms')
    expect(length).toBe(1)
  })

  test('messages come from either end, in pages without overlaps or gaps', async () => {
    for (const from of ['newest', 'oldest']) {
      const seen: string[] = []
      let at: string | null = ''
      while (at !== null) {
        const found: Messages = await json(`messages?topic=orders&limit=7&from=${from}&at=${at}`)
        expect(found.messages.length).toBeLessThanOrEqual(7)
        seen.push(...found.messages.map(({ partition, offset }) => `${partition}:${offset}`))
        at = found.next
      }
      expect(seen).toHaveLength(60)
      expect(new Set(seen).size).toBe(60)
      const ofOne = seen.filter((each) => each.startsWith('1:')).map((each) => Number(each.slice(2)))
      const inOrder = Array.from({ length: 30 }, (_, offset) => offset)
      expect(ofOne).toEqual(from === 'oldest' ? inOrder : inOrder.reverse())
    }
    const { messages } = await json<Messages>('messages?topic=orders&partition=1&from=offset&position=28')
    expect(messages.map(({ value }) => value)).toEqual([
      { bytes: 9, text: '<b>29</b>' },
      { bytes: 2, text: '29' },
    ])
  })

  test('a group has its lag, whatever its name', async () => {
    const group = await json<GroupResponse>(`group?group=${encodeURIComponent('<i>readers</i>')}`)
    expect(group).toMatchObject({ group: '<i>readers</i>', lag: 20, memberCount: 0 })
  })

  test('invalid requests get an error status, and the next request succeeds', async () => {
    for (const path of ['messages?topic=orders&at=1;2', 'messages?topic=orders&partition=9', 'topics?limit=many']) {
      expect((await get(`api/${path}`)).status, path).toBe(400)
    }
    expect((await get('api/partitions?topic=nowhere')).status).toBe(409)
    expect((await get('api/toString')).status).toBe(404)
    expect((await get(`api/topics?search=${'x'.repeat(2000)}`)).status).toBe(400)
    expect((await post('create-topic', 'x'.repeat(100_000), BEARER)).status).toBe(413)
    expect((await get('api/access')).status).toBe(200)
  })

  test('cross-site requests are rejected', async () => {
    expect((await get('api/topics', { headers: { ...BEARER, 'sec-fetch-site': 'cross-site' } })).status).toBe(403)
  })

  test('only the page is served without the token, wherever a request seems to come from', async () => {
    for (const host of [`127.0.0.1:${broker.httpPort}`, 'kafka.example.com']) {
      for (const headers of [{ host }, { host, 'x-forwarded-for': '203.0.113.7' }]) {
        expect((await get('', { headers })).status).toBe(200)
        for (const path of ['api/access', 'api/load', 'api/messages?topic=orders']) {
          expect((await get(path, { headers })).status, host).toBe(401)
          expect((await get(path, { headers: { ...headers, ...BEARER } })).status, host).toBe(200)
        }
      }
    }
  })

  test('deep JSON is rejected', async () => {
    const body = `{"topic":"deep","more":${'['.repeat(30_000)}${']'.repeat(30_000)}}`
    const { status, text } = await get('api/create-topic', { headers: BEARER, body })
    expect([status, text]).toEqual([400, '{"error":"the body is nested too deeply"}'])
  })

  test('changes need the token', async () => {
    const topic = 'made-here'
    for (const headers of [{}, { authorization: 'Bearer another-token-of-it' }, { cookie: `token=${TOKEN}` }]) {
      for (const what of ['create-topic', 'delete-topic', 'alter-config', 'reset-offsets']) {
        expect((await post(what, { topic: 'orders' }, headers)).status, what).toBe(401)
      }
    }
    expect((await post('create-topic', { topic, partitions: 3 }, BEARER)).status).toBe(200)
    expect((await post('create-topic', { topic }, BEARER)).status).toBe(409)
    expect((await post('alter-config', { topic, name: 'retention.ms', value: '1000' }, BEARER)).status).toBe(200)
    const configs = await json<ConfigRow[]>(`configs?topic=${topic}`)
    expect(configs.find(({ name }) => name === 'retention.ms')).toMatchObject({ value: '1000', source: 'topic' })
    const reset = { group: '<i>readers</i>', topic: 'orders', to: 'oldest' }
    expect((await post('reset-offsets', reset, BEARER)).status).toBe(200)
    expect((await json<GroupResponse>(`group?group=${encodeURIComponent(reset.group)}`)).lag).toBe(60)
    expect((await post('delete-topic', { topic }, BEARER)).status).toBe(200)
    expect((await json<Page<TopicRow>>('topics?search=made')).found).toBe(0)
  })
})

test('a node without a token makes one at each start, unless it is secured', async () => {
  const listener = { 'millrace.http.listener': '127.0.0.1:0' }
  const broker = await TestBroker.start(listener, 'here')
  try {
    const status = async (path: string, headers = {}) => (await send(broker.httpPort, path, { headers })).status
    const statuses = (...paths: string[]) => Promise.all(paths.map((path) => status(path)))
    const first = broker.consoleHeaders
    expect(await statuses('/console/', '/console/api/topics', '/metrics')).toEqual([200, 401, 200])
    expect(await status('/console/api/topics', first)).toBe(200)
    await broker.restart(listener)
    expect(await status('/console/api/topics', first)).toBe(401)
    expect(await status('/console/api/topics', broker.consoleHeaders)).toBe(200)

    const secured = { ...listener, ...AUTHORIZER_SETTINGS }
    await broker.restart(secured)
    expect(JSON.parse((await send(broker.httpPort, '/console/api/login')).text)).toEqual({ methods: [] })
    expect(await statuses('/console/api/topics', '/metrics', '/healthz')).toEqual([401, 401, 200])
    await broker.restart({ ...secured, 'millrace.http.metrics.public': true })
    expect(await statuses('/console/api/topics', '/metrics')).toEqual([401, 200])
  } finally {
    await broker.destroy()
  }
})
