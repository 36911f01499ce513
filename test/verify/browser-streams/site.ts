// A broker in a child process, and a web server in this one that has the example's page and calls `serveEvents`. A part
// can stand between the browser and that call, as a proxy does.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import type { RemoteLog, Topic } from '../../../src/apps/node-api/index.ts'
import { connect, QUICK_GROUPS } from '../../apps/node-api/package.ts'
import { type BrokerProcess, startBroker } from '../../kit/broker-process.ts'
import { until } from '../../kit/until.ts'
import type { Browser } from '../console/browser.ts'
import { type Report, ROOT } from '../lib/verify.ts'
import { openPage, openSource, type Viewer } from './viewers.ts'

export const EXAMPLE = join(ROOT, 'examples/browser-streams')
export const { serveEvents } = await import(join(EXAMPLE, 'serve-events.mjs'))

export class Site {
  readonly browser: Browser
  readonly broker: BrokerProcess
  readonly log: RemoteLog
  /** It has one partition, so that all keys share it. */
  topic: Topic
  /** These are added to the options of `serveEvents`. */
  options: object = {}
  /** Sees each request for a stream first. If it returns false, `serveEvents` is not called. */
  admit: (response: ServerResponse) => boolean | Promise<boolean> = () => true
  /** The responses whose `serveEvents` has not resolved yet. */
  readonly streams = new Set<ServerResponse>()
  readonly errors: Error[] = []
  readonly server = createServer((request, response) => this.route(request, response))
  readonly #viewers: Viewer[] = []

  constructor(browser: Browser, broker: BrokerProcess, log: RemoteLog, topic: Topic) {
    this.browser = browser
    this.broker = broker
    this.log = log
    this.topic = topic
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port
  }

  get origin(): string {
    return `http://127.0.0.1:${this.port}`
  }

  async route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const [, key] = /^\/orders\/([^/]+)\/events/.exec(request.url!) ?? []
    if (key === undefined) {
      response.writeHead(200, { 'content-type': 'text/html' }).end(readFileSync(join(EXAMPLE, 'page.html')))
    } else if (await this.admit(response)) {
      const onError = (error: Error) => this.errors.push(error)
      this.streams.add(response)
      await serveEvents(this.topic, request, response, { key: decodeURIComponent(key), onError, ...this.options })
      this.streams.delete(response)
    }
  }

  async page(origin = this.origin) {
    const viewer = await openPage(this.browser, origin)
    this.#viewers.push(viewer)
    return viewer
  }

  async source(key = '7', after = '') {
    const viewer = await openSource(`${this.origin}/orders/${encodeURIComponent(key)}/events?after=${after}`)
    this.#viewers.push(viewer)
    return viewer
  }

  /** Opens both judges on the key 7. */
  judges() {
    return Promise.all([this.page(), this.source()])
  }

  async send(key: string, ...values: (string | Uint8Array | null)[]): Promise<void> {
    await Promise.all(values.map((value) => this.topic.send({ key, value })))
  }

  /** Breaks all connections, and lets no viewer return before the action is done. */
  async whileAway(action: () => Promise<unknown>): Promise<void> {
    const { admit } = this
    this.admit = (response) => !response.destroy()
    this.server.closeAllConnections()
    await until(() => this.streams.size === 0)
    await action()
    this.admit = admit
  }

  async close(): Promise<void> {
    await Promise.all(this.#viewers.map((viewer) => viewer.close()))
    this.server.close().closeAllConnections()
    await until(() => this.streams.size === 0)
    await this.log.close()
    await this.broker.kill()
  }
}

/** Gives each part a site of its own. */
export function onSite(browser: Browser, parts: Record<string, (site: Site, report: Report) => Promise<void>>) {
  const withSite = (name: string) => async (report: Report) => {
    const settings = { ...QUICK_GROUPS, 'log.cleaner.backoff.ms': 20, 'auto.create.topics.enable': false }
    const broker = await startBroker({ directory: join(report.directory, 'data'), settings })
    const log = await connect({ bootstrap: `127.0.0.1:${broker.port}`, onNotice() {} })
    const site = new Site(browser, broker, log, await log.topic('orders', { partitions: 1 }))
    await once(site.server.listen(0, '127.0.0.1'), 'listening')
    await parts[name]!(site, report).finally(() => site.close())
  }
  return Object.fromEntries(Object.keys(parts).map((name) => [name, withSite(name)]))
}
