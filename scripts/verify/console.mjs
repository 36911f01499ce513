// Does the console show a broker with 2,000 topics in a real browser, does text of clients stay text, and does the broker hardly notice?
//
//   node scripts/verify/console.mjs     needs Chromium: apt-get install chromium
//     --images     writes the pictures of docs/images/
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { createServer, request } from 'node:http'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { freePorts } from '../../bench/compare/server.mjs'
import { startBrowser } from './console/browser.mjs'
import { BUSY_TOPIC, fillWorld, HOSTILE_TOPIC, keepBusy, LAGGING, MARKUP } from './console/world.mjs'
import { startBroker } from './lib/broker.mjs'
import { readThreads, watched } from './lib/thread-watch.mjs'
import { verify } from './lib/verify.mjs'

const TOKEN = 'a-token-for-this-run'
const TOPICS = 2001
/** A page may keep a thread of the broker from its other work for so long. */
const STAND_STILL_MS_MAX = 50
/** Plots of the pictures have some time behind them. */
const PICTURE_SECONDS = 60
const images = fileURLToPath(new URL('../../docs/images', import.meta.url))

await verify('console', { images: { type: 'boolean', default: false } }, async (options, { directory, check, say }) => {
  const [httpPort] = await freePorts(1)
  const watch = join(directory, 'watch')
  mkdirSync(watch)
  const broker = await startBroker({
    ...watched(watch),
    directory: join(directory, 'data'),
    settings: { 'millrace.http.listener': `127.0.0.1:${httpPort}`, 'millrace.http.token': TOKEN },
  })
  const root = `http://127.0.0.1:${httpPort}/console/`
  await fillWorld(broker.port)
  await checkCost(broker, watch, root, { check, say })

  // The first start installs the browser's driver. This thread stands still meanwhile, so no client runs yet.
  const browser = await startBrowser()
  const ending = new AbortController()
  const work = keepBusy(broker.port, ending.signal)
  // A failure is told at the end.
  work.catch(() => undefined)
  try {
    const context = await browser.newContext({ viewport: { width: 1200, height: 760 } })
    const page = await context.newPage()
    const complaints = []
    page.on('console', (message) => message.type() === 'error' && complaints.push(message.text()))
    page.on('pageerror', (error) => complaints.push(error.message))
    page.on('dialog', (dialog) => {
      complaints.push(`a dialog: ${dialog.message()}`)
      dialog.dismiss()
    })
    const show = async (path, text) => {
      await page.goto(`${root}#/${path}`)
      await page.getByText(text, { exact: true }).first().waitFor()
    }
    await checkOverview(page, show, check)
    await checkTopics(page, show, check)
    await checkMessages(page, show, check)
    await checkGroups(page, show, check)
    await checkHiddenTab(page, show, check)
    check(complaints.length === 0, `the browser complains of nothing ${complaints.join('; ')}`)
    await checkChanges(page, show, root, check)
    await checkProxy(browser, httpPort, check)
    if (options.images) await takePictures(browser, root)
    await checkSilence(page, show, broker, check)
  } finally {
    await browser.close()
    ending.abort()
    await work
  }
  await broker.stop()
})

/** The first page of a cold console, as a browser asks for it, and how long any thread of the broker did nothing else meanwhile. */
async function checkCost(broker, watch, root, { check, say }) {
  for (const name of ['the first look', 'the next one']) {
    await readThreads(broker, watch, 1)
    const startedAt = performance.now()
    for (const path of [
      '',
      'console.js',
      'console.css',
      'api/access',
      'api/status',
      'api/load',
      'api/topics?limit=100',
    ]) {
      const response = await fetch(root + path)
      if (!response.ok) throw new Error(`${path}: ${response.status}`)
      await response.arrayBuffer()
    }
    const ms = performance.now() - startedAt
    const [control, shard] = await readThreads(broker, watch, 1)
    say(
      `${name}: ${ms.toFixed(0)} ms; control thread ${control.standStillMs.toFixed(1)} ms, shard ${shard.standStillMs.toFixed(1)} ms at a time`,
    )
    const longestMs = Math.max(control.standStillMs, shard.standStillMs)
    check(longestMs < STAND_STILL_MS_MAX, `${name} keeps no thread for ${STAND_STILL_MS_MAX} ms`)
  }
}

async function checkOverview(page, show, check) {
  await show('', 'All is well')
  await page.waitForFunction(() => document.querySelectorAll('.plot path[d^="M"]').length >= 5)
  check(true, 'overview: all is well, and the plots have lines')
}

async function checkTopics(page, show, check) {
  await show('topics', `1–100 of ${TOPICS.toLocaleString('en')}`)
  await page.getByRole('button', { name: 'Next' }).click()
  await page.getByText(`101–200 of ${TOPICS.toLocaleString('en')}`).waitFor()
  await page.getByRole('button', { name: 'Size' }).press('Enter')
  await page.getByText(`1–100 of ${TOPICS.toLocaleString('en')}`).waitFor()
  const sizes = await page.locator('tbody tr td:nth-child(4)').allTextContents()
  check(
    sizes[0] !== '0 B' && sizes.at(-1) === '0 B',
    `topics: the largest has ${sizes[0]}, and the keyboard sorts them`,
  )
  await page.getByRole('searchbox').fill('ORDERS.created')
  await page.getByText('1–10 of 10 found').waitFor()
  const found = await page.locator('tbody a').allTextContents()
  check(found.length === 10 && found.includes(BUSY_TOPIC), 'topics: a search finds the ten that it should')
}

async function checkMessages(page, show, check) {
  const state = page.locator('.pager [role=status]')
  await show(`topic?name=${HOSTILE_TOPIC}&from=oldest`, '6 messages')
  for (const button of await page.locator('.messages td button').all()) await button.click()
  await page.getByText('The first 131 kB of 600 kB').waitFor()
  const whole = await page.locator('.whole').allTextContents()
  check(whole[0].split(MARKUP).length === 5, 'messages: HTML in key, value and header stays text')
  const text = await page.locator('main').textContent()
  check(
    !/[\p{Cc}\u202e]/u.test(text.replaceAll('\n', '')) && text.includes('\\u202eabc\\x00\\x07\\x1b[2J'),
    'messages: controls are shown, not obeyed',
  )
  check(whole[2].includes('..<b>') && whole[2].includes('7a 79 78'), 'messages: bytes that are no text are a dump')
  check(whole[5].includes('12345678901234567890'), 'messages: JSON keeps all digits of its numbers')
  check(await isUntouched(page), 'messages: nothing of them has become an element')
  await show(`topic?name=${HOSTILE_TOPIC}&tab=configs`, MARKUP)
  check(await isUntouched(page), 'configs: HTML stays text')

  await show(`topic?name=${BUSY_TOPIC}&from=offset&position=11&partition=1`, '50 messages')
  check(
    (await page.locator('.messages td button').first().textContent()) === '11',
    'messages: from an offset of a partition',
  )
  await page.getByLabel('Key contains').fill('customer-142')
  await page.getByRole('button', { name: 'Search' }).click()
  await page.waitForFunction(() => /searched/.test(document.querySelector('.pager').textContent))
  const keys = await page.locator('.messages tbody td:nth-child(4)').allTextContents()
  check(
    keys.length > 0 && keys.every((key) => key.includes('customer-142')),
    `messages: by key: ${await state.textContent()}`,
  )
}

async function checkGroups(page, show, check) {
  const asShown = `${MARKUP}\\u202eabc\\x00\\x07\\x1b[2J\\x0d\\x0a</td>`
  await show('groups', LAGGING)
  await page.getByText(asShown).click()
  await page.getByRole('heading', { name: asShown }).waitFor()
  await page.getByRole('cell', { name: MARKUP, exact: true }).first().waitFor()
  check(await isUntouched(page), 'groups: names of groups and clients stay text')
  await show(`group?name=${LAGGING}`, LAGGING)
  const lag = async () =>
    Number(/([\d,]+) records behind/.exec(await page.locator('main').textContent())?.[1].replace(',', ''))
  await page.getByText(/records behind/).waitFor()
  const before = await lag()
  await page.waitForFunction(() => document.querySelector('.plot path').getAttribute('d').split('L').length > 3)
  const after = await lag()
  check(after > before, `groups: ${LAGGING} lags by ${before}, then by ${after} records, and the plot shows it`)
}

/** Nothing is asked while nobody looks. */
async function checkHiddenTab(page, show, check) {
  await show('', 'All is well')
  const hide = (isHidden) =>
    page.evaluate((hidden) => {
      Object.defineProperty(document, 'hidden', { value: hidden, configurable: true })
      document.dispatchEvent(new Event('visibilitychange'))
    }, isHidden)
  let asked = 0
  page.on('request', () => asked++)
  await hide(true)
  await sleep(500)
  asked = 0
  await sleep(7000)
  const whileHidden = asked
  await hide(false)
  await page.waitForResponse(/api\/load/)
  check(whileHidden === 0, `a hidden tab asks ${whileHidden} times in 7 s, and looks again when it is shown`)
}

/** The proxy keeps the name by which the browser calls it. */
async function checkProxy(browser, httpPort, check) {
  const proxy = createServer((asked, response) => {
    const headers = { ...asked.headers, host: 'kafka.example.com', 'x-forwarded-for': '203.0.113.7' }
    const passed = request({ host: '127.0.0.1', port: httpPort, path: asked.url, method: asked.method, headers })
    asked.pipe(passed).on('response', (answer) => answer.pipe(response.writeHead(answer.statusCode, answer.headers)))
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const page = await browser.newPage()
  try {
    await page.goto(`http://127.0.0.1:${proxy.address().port}/console/`)
    await page.getByText('the token is missing or wrong').waitFor()
    await page.getByRole('button', { name: 'Enter the token' }).click()
    await page.getByRole('dialog').getByLabel('Token').fill(TOKEN)
    await page.getByRole('button', { name: 'Use it' }).click()
    await page.getByText('All is well').waitFor()
    check(true, 'behind a proxy: the page asks for the token, and works with it')
  } finally {
    await page.close()
    proxy.close()
  }
}

async function checkSilence(page, show, broker, check) {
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

async function checkChanges(page, show, root, check) {
  const change = (headers) =>
    fetch(`${root}api/delete-topic`, { method: 'POST', headers, body: JSON.stringify({ topic: BUSY_TOPIC }) })
  const statuses = [(await change({})).status, (await change({ authorization: 'Bearer not-the-token-at-all' })).status]
  check(statuses.join() === '401,401', 'changes: refused without the token, and with another')
  await show('topics', 'Topics')
  check(
    !(await page.getByRole('button', { name: 'Create a topic' }).isVisible()),
    'changes: not offered without the token',
  )
  const answer = async (values, words) => {
    for (const [label, value] of Object.entries(values)) await page.getByRole('dialog').getByLabel(label).fill(value)
    await page.getByRole('dialog').getByRole('button', { name: words }).click()
  }
  await page.getByRole('button', { name: 'Enter the token' }).click()
  await answer({ Token: 'not-the-token-at-all' }, 'Use it')
  await page.getByText('the token is wrong').waitFor()
  await answer({ Token: TOKEN }, 'Use it')
  await page.getByRole('button', { name: 'Create a topic' }).click()
  await answer({ Name: 'no name' }, 'Create')
  await page.getByRole('alert').filter({ hasText: 'INVALID_TOPIC_EXCEPTION' }).waitFor()
  await answer({ Name: 'made-by-hand' }, 'Create')
  await page.getByRole('dialog').waitFor({ state: 'detached' })
  await show('topic?name=made-by-hand&tab=configs', 'retention.ms')
  await page.getByRole('button', { name: 'Alter retention.ms', exact: true }).click()
  await answer({ Value: '86400001' }, 'Alter')
  await page.locator('.own', { hasText: '86400001' }).waitFor()
  await page.getByRole('button', { name: 'Delete', exact: true }).click()
  await answer({ 'Type its name to confirm': 'made-by-hand' }, 'Delete')
  await page.getByRole('heading', { name: 'Topics' }).waitFor()
  await page.getByRole('searchbox').fill('made-by-hand')
  await page.getByText('None found').waitFor()
  check(true, 'changes: with the token a topic is created, altered and deleted')
  await show(`group?name=${LAGGING}`, LAGGING)
  await page.getByText(/records behind/).waitFor()
  await page.getByRole('button', { name: 'Reset offsets' }).click()
  await answer({}, 'Reset')
  await page
    .getByRole('alert')
    .filter({ hasText: 'its offsets can be reset when all of its members have left' })
    .waitFor()
  check(true, 'changes: offsets of a group that reads stay, and the page says why')
}

/** Whether the text of clients has become no element, and no script of theirs has run. */
function isUntouched(page) {
  return page.evaluate(() => !document.querySelector('main :is(img, script, b)') && document.title !== 'taken')
}

async function takePictures(browser, root) {
  mkdirSync(images, { recursive: true })
  const views = { overview: '', group: `group?name=${LAGGING}` }
  const pictures = Object.entries(views).map(async ([name, path]) => {
    const colorScheme = name === 'group' ? 'dark' : 'light'
    const context = await browser.newContext({ viewport: { width: 1100, height: 700 }, colorScheme })
    const page = await context.newPage()
    await page.goto(`${root}#/${path}`)
    await sleep(PICTURE_SECONDS * 1000)
    await page.screenshot({ path: join(images, `console-${name}.png`) })
  })
  await Promise.all(pictures)
}
