// Does the console show a broker with 2,000 topics in a real browser, keep the text of clients as text, and leave the
// broker undisturbed?
//
//   npm run verify -- console [--images] [--only PART,…]
//
// It needs Debian's chromium, libreoffice-calc-nogui and nginx. `--images` also writes the screenshots in docs/images/.

import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type BrokerProcess, startBroker } from '../kit/broker-process.ts'
import { bearerOfUrl } from '../kit/http.ts'
import { startNginx } from '../kit/nginx.ts'
import { freePort } from '../kit/ports.ts'
import { until } from '../kit/until.ts'
import { type Browser, type Page, startBrowser } from './console/browser.ts'
import { CLUSTER_SETTINGS, checkCluster } from './console/cluster.ts'
import { checkJobs } from './console/jobs.ts'
import { checkLogin } from './console/login.ts'
import { checkRecords } from './console/records.ts'
import { checkSchemas, REGISTRY_SETTINGS } from './console/schemas.ts'
import { checkSearch } from './console/search.ts'
import { isUntouched, withSecured } from './console/secured.ts'
import { checkTier } from './console/tier.ts'
import { BUSY_TOPIC, fillWorld, HOSTILE_TOPIC, keepBusy, LAGGING, MARKUP } from './console/world.ts'
import { runParts } from './lib/parts.ts'
import { readThreads, watched } from './lib/thread-watch.ts'
import { type Report, ROOT, verify } from './lib/verify.ts'

const TOPICS = '2,001'
/** A page load may stall a thread of the broker for this long. */
const STALL_MS_MAX = 50
const FIRST_PAGE = [
  '',
  'console.js',
  'console.css',
  'api/access',
  'api/status',
  'api/cluster-load',
  'api/traffic',
  'api/topics?limit=100',
]
/** The plots in the screenshots cover this much time. */
const SCREENSHOT_SECONDS = 60

interface Tab extends Report {
  readonly page: Page
  /** The URL of the console. */
  readonly root: string
  /** Navigates to a view, and waits for a text in it. */
  show(path: string, text: string): Promise<void>
}

await verify('console', { images: { type: 'boolean' }, only: { type: 'string' } }, async (flags, report) => {
  const browser = await startBrowser()
  const parts = {
    node: (part: Report) => checkNode(browser, part, flags.images),
    records: (part: Report) => withSecured(browser, part, (secured) => checkRecords(secured, flags.images)),
    search: (part: Report) => withSecured(browser, part, (secured) => checkSearch(secured, flags.small)),
    schemas: (part: Report) =>
      withSecured(browser, part, (secured) => checkSchemas(secured, flags.images), REGISTRY_SETTINGS),
    jobs: (part: Report) => withSecured(browser, part, checkJobs),
    tier: (part: Report) => checkTier(browser, part),
    login: (part: Report) => checkLogin(browser, part),
    cluster: (part: Report) =>
      withSecured(browser, part, (secured) => checkCluster(secured, flags.images), CLUSTER_SETTINGS),
  }
  await runParts(parts, flags.only, report).finally(() => browser.close())
})

async function checkNode(browser: Browser, report: Report, images = false) {
  const httpPort = await freePort()
  const watch = join(report.directory, 'watch')
  const broker = await startBroker({
    ...watched(watch),
    directory: join(report.directory, 'data'),
    settings: { 'millrace.http.listener': `127.0.0.1:${httpPort}` },
  })
  const root = `http://127.0.0.1:${httpPort}/console/`
  const printedUrl = /^console: (.*)/m.exec(broker.output)![1]!
  await fillWorld(broker.port)
  await checkCost(broker, watch, printedUrl, report)

  const ending = new AbortController()
  const load = keepBusy(broker.port, ending.signal)
  // An error of the load is thrown at the end.
  load.catch(() => undefined)
  const page = await browser.newPage({ viewport: { width: 1200, height: 760 } })
  try {
    const errors: string[] = []
    page.on('console', (message) => message.type() === 'error' && errors.push(message.text()))
    page.on('pageerror', (error) => errors.push(error.message))
    page.on('dialog', (dialog) => {
      errors.push(`a dialog: ${dialog.message()}`)
      dialog.dismiss()
    })
    const show = async (path: string, text: string) => {
      await page.goto(`${root}#/${path}`)
      await page.getByText(text, { exact: true }).first().waitFor()
    }
    const tab = { ...report, page, root, show }
    await page.goto(printedUrl)
    await page.getByText('All is well').waitFor()
    report.check((await page.evaluate('location.href')) === `${root}#/`, 'the printed URL logs in, and loses its token')
    for (const checkView of [checkOverview, checkTopics, checkMessages, checkHotKeys, checkGroups, checkHiddenTab])
      await checkView(tab)
    report.check(errors.length === 0, `the browser reports no error ${errors.join('; ')}`.trim())
    await checkChanges(tab)
    await checkProxy(browser, printedUrl, report)
    if (images) await takeScreenshots(browser, printedUrl)
    await checkSuspended(tab, broker)
  } finally {
    await page.close()
    ending.abort()
    await load
  }
  await broker.stop()
}

/** Requests the first page as a browser does, and measures the longest stall of the broker's threads meanwhile. */
async function checkCost(broker: BrokerProcess, watch: string, printedUrl: string, { check }: Report) {
  for (const name of ['the first page load', 'the second page load']) {
    await readThreads(broker, watch, 1)
    for (const path of FIRST_PAGE) {
      const response = await fetch(new URL(path, printedUrl), { headers: bearerOfUrl(printedUrl) })
      if (!response.ok) throw new Error(`${path}: ${response.status}`)
      await response.arrayBuffer()
    }
    const stallsMs = (await readThreads(broker, watch, 1)).map(({ stallMs }) => stallMs)
    const [control, shard] = stallsMs.map((ms) => ms.toFixed(1))
    check(
      Math.max(...stallsMs) < STALL_MS_MAX,
      `${name} stalls the control thread for ${control} ms, the shard for ${shard} ms`,
    )
  }
}

async function checkOverview({ page, show, check }: Tab) {
  await show('', 'All is well')
  await untilInPage(page, `document.querySelectorAll('.plot path[d^="M"]').length >= 5`)
  check(true, 'overview: all is well, and the plots have lines')
}

async function checkTopics({ page, show, check }: Tab) {
  await show('topics', `1–100 of ${TOPICS}`)
  await page.getByRole('button', { name: 'Next' }).click()
  await page.getByText(`101–200 of ${TOPICS}`).waitFor()
  await page.getByRole('button', { name: 'Size' }).press('Enter')
  await page.getByText(`1–100 of ${TOPICS}`).waitFor()
  const sizes = await page.locator('tbody tr td:nth-child(4)').allTextContents()
  check(
    sizes[0] !== '0 B' && sizes.at(-1) === '0 B',
    `topics: the largest has ${sizes[0]}, and the keyboard sorts them`,
  )
  await page.getByRole('searchbox').fill('ORDERS.created')
  await page.getByText('1–10 of 10 found').waitFor()
  const found = await page.locator('tbody a').allTextContents()
  check(found.length === 10 && found.includes(BUSY_TOPIC), 'topics: a search finds the ten matches')
}

async function checkMessages({ page, show, check }: Tab) {
  const state = page.locator('.pager [role=status]')
  await show(`topic?name=${HOSTILE_TOPIC}&from=oldest`, '6 messages')
  for (const button of await page.locator('.messages td button').all()) await button.click()
  await page.getByText('The first 131 kB of 600 kB').waitFor()
  const whole = await page.locator('.whole').allTextContents()
  check(whole[0]!.split(MARKUP).length === 5, 'messages: HTML in key, value and header stays text')
  const text = await page.locator('main').textContent()
  check(
    !/[\p{Cc}\u202e]/u.test(text.replaceAll('\n', '')) && text.includes('\\u202eabc\\x00\\x07\\x1b[2J'),
    'messages: control characters are escaped',
  )
  check(whole[2]!.includes('..<b>') && whole[2]!.includes('7a 79 78'), 'messages: binary data is a hex dump')
  check(whole[5]!.includes('12345678901234567890'), 'messages: JSON keeps all digits of its numbers')
  check(await isUntouched(page), 'messages: none has become an element')
  await show(`topic?name=${HOSTILE_TOPIC}&tab=configs`, MARKUP)
  check(await isUntouched(page), 'configs: HTML stays text')

  await show(`topic?name=${BUSY_TOPIC}&from=offset&position=11&partition=1`, '50 messages')
  check(
    (await page.locator('.messages td button').first().textContent()) === '11',
    'messages: from an offset of a partition',
  )
  await page.getByLabel('Contains').fill('customer-142')
  await page.getByRole('button', { name: 'Search' }).click()
  await page.locator('.pager', { hasText: 'searched' }).waitFor()
  const keys = await page.locator('.messages tbody td:nth-child(4)').allTextContents()
  check(
    keys.length > 0 && keys.every((key) => key.includes('customer-142')),
    `messages: by key: ${await state.textContent()}`,
  )
}

async function checkHotKeys({ page, show, check }: Tab) {
  await show(`topic?name=${BUSY_TOPIC}&tab=hot`, 'Hot keys')
  await page.getByText(/records in the last 5 minutes/).waitFor()
  const findings = await page.locator('main li').allTextContents()
  check(findings.length >= 2, `hot keys: ${findings.join('; ')}`)
}

async function checkGroups({ page, show, check }: Tab) {
  const asShown = `${MARKUP}\\u202eabc\\x00\\x07\\x1b[2J\\x0d\\x0a</td>`
  await show('groups', LAGGING)
  await page.getByText(asShown).click()
  await page.getByRole('heading', { name: asShown }).waitFor()
  await page.getByRole('cell', { name: MARKUP, exact: true }).first().waitFor()
  check(await isUntouched(page), 'groups: names of groups and clients stay text')
  await show(`group?name=${LAGGING}`, LAGGING)
  const lag = async () =>
    Number(/([\d,]+) records behind/.exec(await page.locator('main').textContent())?.[1]?.replace(',', ''))
  await page.getByText(/records behind/).waitFor()
  const before = await lag()
  await untilInPage(page, `document.querySelector('.plot path')?.getAttribute('d')?.split('L').length > 3`)
  const after = await lag()
  check(after > before, `groups: ${LAGGING} lags by ${before}, then by ${after} records, and the plot shows it`)
}

async function checkHiddenTab({ page, show, check }: Tab) {
  await show('', 'All is well')
  const hide = (isHidden: boolean) =>
    page.evaluate(`Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true })
      document.dispatchEvent(new Event('visibilitychange'))`)
  await hide(true)
  await sleep(500)
  let requests = 0
  page.on('request', () => requests++)
  await sleep(7000)
  const whileHidden = requests
  await hide(false)
  await page.waitForResponse(/api\/cluster-load/)
  check(whileHidden === 0, `a hidden tab sends ${whileHidden} requests in 7 s, and polls again when it is shown`)
}

async function checkProxy(browser: Browser, printedUrl: string, { check, directory }: Report) {
  const { port, nginx } = await startNginx(join(directory, 'nginx'), Number(new URL(printedUrl).port))
  const page = await browser.newPage()
  try {
    const statusWith = async (headers: Record<string, string>) =>
      (await fetch(`http://127.0.0.1:${port}/console/api/messages?topic=${BUSY_TOPIC}`, { headers })).status
    const statuses = [await statusWith({}), await statusWith(bearerOfUrl(printedUrl))]
    check(statuses.join() === '401,200', `behind nginx: records need the token (${statuses})`)

    await page.goto(`http://127.0.0.1:${port}/`)
    const logIn = async (token: string, text: string) => {
      await page.getByLabel('Token').fill(token)
      await page.getByRole('button', { name: 'Log in' }).click()
      await page.getByText(text).waitFor()
    }
    await logIn('not-the-token-at-all', 'the token is wrong')
    await logIn(printedUrl.split('=')[1]!, 'All is well')
    await page.getByRole('button', { name: 'Log out' }).click()
    await page.getByLabel('Token').waitFor()
    check(true, 'behind nginx: the page asks for the token, works with it, and forgets it')
  } finally {
    await page.close()
    await nginx.kill()
  }
}

async function checkSuspended({ page, show, check }: Tab, broker: BrokerProcess) {
  await show('', 'All is well')
  broker.signal('SIGSTOP')
  try {
    await page.getByText('The state is unknown').waitFor()
  } finally {
    broker.signal('SIGCONT')
  }
  await page.getByText('All is well').waitFor()
  check(true, 'overview: the state is unknown while the node hangs')
}

async function checkChanges({ page, show, root, check }: Tab) {
  const change = (headers: Record<string, string>) =>
    fetch(`${root}api/delete-topic`, { method: 'POST', headers, body: JSON.stringify({ topic: BUSY_TOPIC }) })
  const statuses = [(await change({})).status, (await change({ authorization: 'Bearer not-the-token-at-all' })).status]
  check(statuses.join() === '401,401', 'changes: rejected without the token, and with a wrong one')
  await show('topics', 'Topics')
  const submit = async (values: Record<string, string>, words: string) => {
    for (const [label, value] of Object.entries(values)) await page.getByRole('dialog').getByLabel(label).fill(value)
    await page.getByRole('dialog').getByRole('button', { name: words }).click()
  }
  await page.getByRole('button', { name: 'Create a topic' }).click()
  await submit({ Name: 'no name' }, 'Create')
  await page.getByRole('alert').filter({ hasText: 'INVALID_TOPIC_EXCEPTION' }).waitFor()
  await submit({ Name: 'made-by-hand' }, 'Create')
  await page.getByRole('dialog').waitFor({ state: 'detached' })
  await show('topic?name=made-by-hand&tab=configs', 'retention.ms')
  await page.getByRole('button', { name: 'Alter retention.ms', exact: true }).click()
  await submit({ Value: '86400001' }, 'Alter')
  await page.locator('.own', { hasText: '86400001' }).waitFor()
  await page.getByRole('button', { name: 'Delete', exact: true }).click()
  await submit({ 'Type its name to confirm': 'made-by-hand' }, 'Delete')
  await page.getByRole('heading', { name: 'Topics' }).waitFor()
  await page.getByRole('searchbox').fill('made-by-hand')
  await page.getByText('None found').waitFor()
  check(true, 'changes: with the token a topic is created, altered and deleted')
  await show(`group?name=${LAGGING}`, LAGGING)
  await page.getByText(/records behind/).waitFor()
  await page.getByRole('button', { name: 'Reset offsets' }).click()
  await submit({}, 'Preview')
  await page
    .getByRole('alert')
    .filter({ hasText: 'its offsets can be reset when all of its members have left' })
    .waitFor()
  check(true, 'changes: the offsets of an active group are not reset, and the page says why')
}

function untilInPage(page: Page, expression: string): Promise<void> {
  return until(async () => (await page.evaluate(expression)) === true, 30_000, expression)
}

async function takeScreenshots(browser: Browser, printedUrl: string) {
  const page = await browser.newPage({ viewport: { width: 1100, height: 700 }, colorScheme: 'dark' })
  await page.goto(printedUrl)
  await page.goto(new URL(`#/group?name=${LAGGING}`, printedUrl).href)
  await sleep(SCREENSHOT_SECONDS * 1000)
  await page.screenshot({ path: join(ROOT, 'docs/images/console-group.png') })
  await page.close()
}
