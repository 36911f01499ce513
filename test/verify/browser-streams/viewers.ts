// The two judges: the example's page in Chromium, and the npm package `eventsource`.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { npmPackages } from '../../../scripts/clients/lib/node-programs.ts'
import { until } from '../../kit/until.ts'
import type { Browser } from '../console/browser.ts'
import type { Report } from '../lib/verify.ts'

const VERSION = '5.1.9'
const packages = npmPackages(`eventsource-${VERSION}`, { eventsource: VERSION })
const { EventSource } = createRequire(join(packages, 'package.json'))('eventsource')

export interface Viewer {
  readonly name: string
  /** The values since the last `reset`, as the page shows them. */
  shown(): Promise<string[]>
  isConnected(): Promise<boolean>
  close(): Promise<void>
}

export interface StreamEvent {
  readonly type: string
  readonly lastEventId: string
  readonly data: string
}

/** Resolves when the page has its first event. */
export async function openPage(browser: Browser, origin: string, order = '7') {
  const page = await browser.newPage({ viewport: { width: 400, height: 300 }, ignoreHTTPSErrors: true })
  await page.goto(`${origin}/?order=${order}`)
  const viewer = {
    name: 'Chromium',
    page,
    shown: () => page.evaluate(`[...document.querySelectorAll('li')].map((li) => li.textContent)`) as Promise<string[]>,
    isConnected: async () => (await page.getByRole('status').textContent()) === 'connected',
    close: () => page.close(),
  }
  await until(viewer.isConnected)
  return viewer
}

/** Resolves when the source has its first event. */
export async function openSource(url: string) {
  const source = new EventSource(url)
  const events: StreamEvent[] = []
  for (const type of ['message', 'position', 'reset'])
    source.addEventListener(type, (event: StreamEvent) => events.push(event))
  const changes = () =>
    events
      .slice(events.findLastIndex(({ type }) => type === 'reset') + 1)
      .flatMap(({ type, data }) => (type === 'message' ? [JSON.parse(data)] : []))
  await until(() => events.length > 0)
  return {
    name: 'eventsource',
    events,
    changes,
    resetCount: () => events.filter(({ type }) => type === 'reset').length,
    shown: async (): Promise<string[]> => changes().map(({ value }) => value?.base64 ?? value ?? '(deleted)'),
    isConnected: async () => source.readyState === EventSource.OPEN,
    close: async (): Promise<void> => source.close(),
  }
}

/** Waits for the last of the values, and then claims that each viewer shows exactly these. */
export async function expectShown({ check }: Report, viewers: readonly Viewer[], values: string[], claim: string) {
  for (const viewer of viewers) {
    await until(async () => (await viewer.shown()).at(-1) === values.at(-1)).catch(() => undefined)
    const shown = await viewer.shown()
    const isSame = isDeepStrictEqual(shown, values)
    const at = values.findIndex((value, i) => value !== shown[i])
    const difference = `: it shows ${shown.length} of ${values.length}, and ${JSON.stringify(shown.at(at))} at ${at}`
    check(isSame, `${viewer.name}: ${claim}${isSame ? '' : difference}`)
  }
}
