// What proxies and browsers do to a stream.
import { once } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createSecureServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { TestAuthority } from '../../kit/certificates.ts'
import { removeDirectory } from '../../kit/directories.ts'
import { until } from '../../kit/until.ts'
import type { Page } from '../console/browser.ts'
import type { Report } from '../lib/verify.ts'
import type { Site } from './site.ts'
import { expectShown } from './viewers.ts'

export async function refusals(site: Site, report: Report) {
  const { headers, body } = await fetch(`${site.origin}/orders/7/events`)
  await body!.cancel()
  report.check(
    headers.get('x-accel-buffering') === 'no' && headers.get('cache-control') === 'no-store, no-transform',
    'proxies are told not to buffer, cache or compress',
  )

  const viewer = await site.page()
  await openSources(viewer.page, 1)
  await until(async () => (await openCount(viewer.page)) === 1)
  const refused = new Set<string>()
  await site.whileAway(async () => {
    site.admit = (response) => {
      refused.add(response.req.url!)
      return !response.writeHead(503).end()
    }
    await site.send('7', 'missed')
    await until(() => refused.has('/orders/7/events?after=0-1-0'))
    await until(async () => (await viewer.page.evaluate('sources[0].readyState === EventSource.CLOSED')) === true)
    report.check(true, 'one 503 ends a plain EventSource for good')
  })
  await expectShown(report, [viewer], ['missed'], 'the page opens a new source at its position')
  await site.whileAway(() => site.send('7', 'later'))
  await expectShown(report, [viewer], ['missed', 'later'], 'the header then counts, and not the older id in the URL')
}

export async function cuts(site: Site, report: Report) {
  const places: Record<string, (event: string) => number> = {
    'in its id': (event) => event.indexOf('\ndata') - 1,
    'after its id': (event) => event.indexOf('data'),
    'in its data': (event) => event.length - 6,
    'before its empty line': (event) => event.length - 1,
  }
  const cutsDone = new Set<string>()
  site.admit = (response) => {
    const write = response.write.bind(response)
    response.write = (event: string) => {
      const place = Object.keys(places).find((each) => event.includes(`"${each}"`))
      const cut = `${response.req.headers['user-agent']} ${place}`
      if (place === undefined || cutsDone.has(cut)) return write(event)
      cutsDone.add(cut)
      write(event.slice(0, places[place]!(event)), () => response.socket!.end())
      response.write = () => true
      return true
    }
    return true
  }
  const judges = await site.judges()
  const values = [...Object.keys(places), 'whole']
  await site.send('7', ...values)
  await expectShown(report, judges, values, 'an event that is cut off comes again, once')
  report.check(cutsDone.size === 8, `${cutsDone.size} events were cut off`)
}

export async function sixStreams(site: Site, { check }: Report) {
  const { page } = await site.page()
  await openSources(page, 6)
  await until(async () => (await openCount(page)) === 5)
  const isWaiting = await page.evaluate(
    `fetch('/', { signal: AbortSignal.timeout(1000) }).then(() => false, () => true)`,
  )
  check(isWaiting === true && site.streams.size === 6, 'with six streams over HTTP/1.1, any other request waits')
  await page.evaluate('sources[0].close()')
  await until(async () => (await page.evaluate('sources[5].readyState === EventSource.OPEN')) === true)
  check(true, 'the seventh stream opens when another ends')
}

export async function http2(site: Site, report: Report) {
  const authority = new TestAuthority()
  const { key, cert } = authority.issue('site')
  const server = createSecureServer({ key, cert }, (request, response) =>
    site.route(request as unknown as IncomingMessage, response as unknown as ServerResponse),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const viewer = await site.page(`https://127.0.0.1:${(server.address() as AddressInfo).port}`)
  await openSources(viewer.page, 19)
  await until(async () => (await openCount(viewer.page)) === 19)
  await site.send('7', 'paid')
  await expectShown(report, [viewer], ['paid'], `a page has ${site.streams.size} streams over HTTP/2`)
  server.close()
  await removeDirectory(authority.directory)
}

/** Opens plain sources beside the page's own. */
async function openSources(page: Page, count: number): Promise<void> {
  await page.evaluate(
    `sources = Array.from({ length: ${count} }, (_, i) => new EventSource('/orders/x' + i + '/events'))`,
  )
}

function openCount(page: Page): Promise<unknown> {
  return page.evaluate('sources.filter(({ readyState }) => readyState === EventSource.OPEN).length')
}
