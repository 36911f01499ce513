// Which records a viewer gets, in what form, and which requests are refused.
import { isDeepStrictEqual } from 'node:util'
import { upTo } from '../../apps/node-api/package.ts'
import { send } from '../../kit/http.ts'
import { until } from '../../kit/until.ts'
import type { Report } from '../lib/verify.ts'
import { type Site, serveEvents } from './site.ts'
import { expectShown } from './viewers.ts'

export async function keys(site: Site, report: Report) {
  site.topic = await site.log.topic('spread', { partitions: 7 })
  const names = [...upTo(12).map((i) => 'order-1234567'.slice(0, i + 1)), 'é', 'größe', '注文', '注文七', '🧾']
  const viewers = await Promise.all(names.map((name) => site.source(name)))
  for (const partition of upTo(7)) await site.topic.send({ value: 'no key' }, { partition })
  for (const value of [(name: string) => name, () => 'end'])
    for (const name of names) await site.send(name, value(name))
  const shown = () => Promise.all(viewers.map((viewer) => viewer.shown()))
  await until(async () => (await shown()).every((each) => each.at(-1) === 'end'))
  const expected = names.map((name) => [name, 'end'])
  report.check(isDeepStrictEqual(await shown(), expected), `each of ${names.length} keys has its own records only`)

  await site.topic.send({ key: '7', value: 'elsewhere' }, { partition: 3 })
  site.options = { key: undefined, partition: 2 }
  const ofPartition = await site.source()
  site.options = { partition: 2 }
  const ofBoth = await site.source('7', '3-7-0')
  await site.topic.appendMany(2, [{ value: 'a' }, { key: '8', value: 'b' }, { key: '7', value: 'c' }])
  await expectShown(report, [ofPartition], ['a', 'b', 'c'], 'a partition has all keys')
  await expectShown(report, [ofBoth], ['c'], 'the service chooses the partition, whatever the id names')
  report.check(ofBoth.resetCount() === 1, 'an id of another partition gets a reset')
}

export async function values(site: Site, report: Report) {
  const [page, source] = await site.judges()
  const texts = ['a\rid: 0-1-99\r', 'b\n\nevent: reset\ndata: {}\n\n', '\r\n', '', '\0\ufeff\u2028é', '<b>bold</b>']
  texts.push('x'.repeat(600_000))
  await site.send('7', ...texts, Buffer.from([0xff, 0x0d, 0xfe]), null)
  const expected = [...texts, '/w3+', '(deleted)']
  await expectShown(report, [page, source], expected, 'line breaks, markup, bytes and a tombstone arrive as they are')
  const binary = source.changes().at(-2)
  report.check(isDeepStrictEqual(binary, { offset: 7, key: '7', value: { base64: '/w3+' } }), 'bytes are marked base64')
  await site.whileAway(() => site.send('7', 'later'))
  await expectShown(report, [page, source], [...expected, 'later'], 'no value has changed the id')
}

export async function transactions(site: Site, report: Report) {
  const early = await site.source()
  const aborting = site.log.transaction('shop', async (tx) => {
    await tx.send(site.topic, { key: '7', value: 'aborted' })
    throw new Error('called off')
  })
  await aborting.catch(() => undefined)
  const late = await site.log.transaction('shop', async (tx) => {
    await tx.send(site.topic, { key: '7', value: 'before' })
    const viewer = await site.source()
    await tx.send(site.topic, { key: '7', value: 'after' })
    return viewer
  })
  await expectShown(report, [early], ['before', 'after'], 'an aborted record is left out')
  await expectShown(report, [late], ['before', 'after'], 'a viewer that comes during a transaction gets all of it')
}

export async function badInput(site: Site, { check }: Report) {
  const ids = ['7', '0-1', '0-1-', '0-1--1', '0-1-1.5', '0-1-1e3', '0-1-2-3', 'a-b-c', `0-1-${'9'.repeat(16)}`]
  const responses = await Promise.all([
    ...ids.map((id) => send(site.port, '/orders/7/events', { headers: { 'last-event-id': id } })),
    ...[...ids, '%', '0-1-0%0A'].map((id) => send(site.port, `/orders/7/events?after=${id}`)),
  ])
  check(
    responses.every(({ status }) => status === 400),
    `${responses.length} malformed ids get a 400, in the header and in the URL`,
  )
  const error = await serveEvents(site.topic, null, null, { key: undefined }).catch((thrown: Error) => thrown)
  check(/needs a key or a partition/.test(error.message), 'a missing key is an error, and shows no partition')
}
