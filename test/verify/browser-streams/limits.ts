// What viewers may cost the service and the broker.
import { once } from 'node:events'
import { readdirSync, statSync } from 'node:fs'
import { get, type IncomingMessage } from 'node:http'
import { upTo } from '../../apps/node-api/package.ts'
import { send } from '../../kit/http.ts'
import { until } from '../../kit/until.ts'
import { megabytes, type Report } from '../lib/verify.ts'
import type { Site } from './site.ts'
import { expectShown } from './viewers.ts'

const VIEWERS_MAX = 500
const BACKLOG_COUNT = 4000
const VALUE_BYTES = 10_000

export async function crowd(site: Site, report: Report) {
  site.options = { viewersMax: VIEWERS_MAX }
  await site.send('7', 'old')
  await site.topic.offsets(0)
  const before = socketCount(site.broker.pid)
  const added = () => socketCount(site.broker.pid) - before
  const viewers: IncomingMessage[] = []
  while (viewers.length < VIEWERS_MAX) viewers.push(await openUnread(site))
  await until(() => added() === 1)
  report.say(`${VIEWERS_MAX} viewers that have caught up share one connection to the broker`)

  const { status, text } = await send(site.port, '/orders/7/events')
  report.check(status === 200 && text === 'retry: 1000\n', 'one more is told to retry')
  report.check(/500 viewers/.test(`${site.errors.splice(0)}`), 'the service hears of that')
  const arrival = once(site.server, 'request')
  const waiting = site.source('7', '0-1-0')
  await arrival
  viewers.pop()!.destroy()
  await expectShown(report, [await waiting], ['old'], 'it gets in when another has left')

  await (await waiting).close()
  for (const viewer of viewers) viewer.destroy()
  await until(() => site.streams.size === 0 && added() <= 0)
  report.check(site.errors.length === 0, 'viewers that leave close their tails and connections, without an error')

  let hasLeft = false
  site.admit = async (response) => {
    request.destroy()
    await once(response, 'close')
    hasLeft = true
    return true
  }
  const request = get(`${site.origin}/orders/7/events`).on('error', () => undefined)
  await until(() => hasLeft)
  report.check(site.streams.size === 0, 'a viewer that has left during its login gets no tail')
}

export async function slowViewer(site: Site, { check }: Report) {
  site.options = { heartbeatMs: 10 }
  const slow = await openUnread(site)
  const leaving = await openUnread(site)
  const stalled = [...site.streams]
  const quick = await site.source()
  const records = upTo(BACKLOG_COUNT).map(() => ({ key: '7', value: 'x'.repeat(VALUE_BYTES) }))
  await site.topic.appendMany(0, records)
  await until(() => quick.events.at(-1)!.lastEventId === `0-1-${BACKLOG_COUNT}`)
  const heldBytes = Math.max(...stalled.map(({ writableLength }) => writableLength))
  check(
    stalled.every(({ writableNeedDrain }) => writableNeedDrain) && heldBytes < 100_000,
    `of ${megabytes(BACKLOG_COUNT * VALUE_BYTES)}, the response to a viewer that does not read holds ${heldBytes} bytes`,
  )

  leaving.destroy()
  await until(() => site.streams.size === 2)
  check(site.errors.length === 0, 'such a viewer closes its tail when it leaves')

  const chunks: string[] = []
  slow.setEncoding('utf8').on('data', (chunk) => chunks.push(chunk))
  await until(() => chunks.slice(-2).join('').includes(`position\nid: 0-1-${BACKLOG_COUNT}\n`))
  const offsets = Array.from(chunks.join('').matchAll(/"offset":(\d+)/g), ([, offset]) => offset)
  check(offsets.join() === upTo(BACKLOG_COUNT).join(), 'it gets every record when it reads again')
}

async function openUnread(site: Site): Promise<IncomingMessage> {
  const [response] = await once(get(`${site.origin}/orders/7/events?after=0-1-0`, { agent: false }), 'response')
  return response
}

function socketCount(pid: number): number {
  const folder = `/proc/${pid}/fd`
  return readdirSync(folder).filter((name) => statSync(`${folder}/${name}`, { throwIfNoEntry: false })?.isSocket())
    .length
}
