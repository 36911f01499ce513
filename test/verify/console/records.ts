// Checks the views of records on three secured nodes: search, tail, transactions, the JSON tree, produce, replay,
// export and ACLs.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Operation, ResourceType } from '../../../src/base/model/acl.ts'
import { batchOf, produceBatch, produceRecords } from '../../../src/client/records.ts'
import { createTopics } from '../../kit/admin.ts'
import { PASSWORDS } from '../../kit/certificates.ts'
import { Client } from '../../kit/client.ts'
import { aclOf, logIn as logInClient } from '../../kit/security.ts'
import { endTransaction, initProducer, write } from '../../kit/transaction-client.ts'
import { ROOT } from '../lib/verify.ts'
import type { Page } from './browser.ts'
import { isUntouched, type Secured } from './secured.ts'
import { checkInSpreadsheet } from './spreadsheet.ts'
import { MARKUP } from './world.ts'

const FORMULA = '=HYPERLINK("http://example.invalid","x")\r\n=1+1;=2+2'
const ORDER = `{"order":12345678901234567890,"2":"two","1":"one","customer":{"name":"Zoë","tags":["new","gift"]},"paid":true}`

export async function checkRecords(secured: Secured, images = false): Promise<void> {
  await fillTopics(secured)
  await checkReading(secured)
  await checkWriting(secured)
  await checkRights(secured)
  await takeScreenshots(secured, images)
}

/** All three topics have one partition, which node 2 leads. The browser is at node 1. */
async function fillTopics({ cluster }: Secured): Promise<void> {
  const configs = { 'message.timestamp.type': 'LogAppendTime' }
  const topics = ['orders', 'hostile', 'copies'].map((name) => ({ name, configs, assignments: [[2, 3, 1]] }))
  await cluster.withClient(2, async (client) => {
    await createTopics(client, topics)
    const headers = [{ key: MARKUP, value: Buffer.from(MARKUP) }]
    await produceRecords(client, 'hostile', 0, [
      { key: FORMULA, value: FORMULA },
      { key: MARKUP, value: JSON.stringify({ [MARKUP]: [MARKUP, '\u202eabc'] }), headers },
    ])
    const orders = ['Oslo', 'Graz', 'Turku'].map((town, i) => ({
      key: `customer-${i}`,
      value: `{"order":${i},"town":"${town}"}`,
    }))
    const trace = [{ key: 'trace', value: Buffer.from('4bf92f35') }]
    await produceBatch(client, 'orders', 0, batchOf([...orders, { key: 'customer-7', value: ORDER, headers: trace }]))
  })
  const leader = await Client.connectTls(cluster.portOf(2), { ca: cluster.authority.issuer.cert })
  await logInClient(leader, { mechanism: 'PLAIN', username: 'admin', password: PASSWORDS.admin })
  for (const [order, isAborted] of [
    [8, true],
    [9, false],
  ] as const) {
    const producer = await producerAt(leader, order)
    await write(leader, producer, 'orders', [[0, `{"order":${order},"town":"Brno"}`]])
    if (isAborted) await endTransaction(leader, producer, false)
  }
  leader.close()
}

/** Tries transactional ids until the node coordinates one. */
async function producerAt(node: Client, order: number) {
  for (let attempt = 0; ; attempt++) {
    try {
      return await initProducer(node, `shop-${order}-${attempt}`, undefined, 600_000)
    } catch (error) {
      if (attempt === 20) throw error
    }
  }
}

async function checkReading(secured: Secured): Promise<void> {
  const { logIn, check, cluster } = secured
  const { page, show } = await logIn('admin')
  await show('topic?name=orders&from=oldest', '6 messages')
  const marks = await page.locator('.messages mark').allTextContents()
  check(marks.join() === 'aborted,open transaction', `records of transactions are marked: ${marks.join(', ')}`)
  await page.getByLabel('Contains').fill('4bf92')
  await page.getByLabel('Contains').press('Enter')
  await page.getByText('1 message · 7 of 7 searched').waitFor()
  await page.locator('.messages td button').press('Enter')
  await page.getByText('"gift"', { exact: true }).waitFor()
  const tree = await page.locator('.tree').textContent()
  check(/12345678901234567890"2": "two""1": "one"/.test(tree), 'a header is found, and the tree keeps digits and order')
  await page.locator('summary', { hasText: '"customer"' }).press('Enter')
  check(!(await page.getByText('"gift"', { exact: true }).isVisible()), 'the keyboard closes a branch')

  await show('topic?name=hostile&from=oldest', '2 messages')
  for (const button of await page.locator('.messages td button').all()) await button.click()
  await page.locator('.tree').waitFor()
  const text = await page.locator('.tree').textContent()
  check(
    (await isUntouched(page)) && text.includes('<script>') && text.includes('\\u202eabc'),
    'HTML in a tree stays text',
  )
  const csv = await download(page, 'CSV')
  const quoted = `"'=HYPERLINK(""http://example.invalid"",""x"")\r\n'=1+1;'=2+2"`
  check(csv.startsWith('\ufefftopic,') && csv.includes(`${quoted},${quoted}`), 'formulas in the CSV file stay text')
  await checkInSpreadsheet(csv, secured)
  const [line] = (await download(page, 'JSON lines')).split('\n')
  check(JSON.parse(line!).value === FORMULA, 'JSON lines are exact')

  await show('topic?name=copies&from=live', '0 new messages')
  const add = (value: string) => cluster.withClient(2, (client) => produceRecords(client, 'copies', 0, [{ value }]))
  await add('first')
  await page.getByText('1 new message').waitFor()
  await page.getByRole('button', { name: 'Pause' }).press('Enter')
  await add('second')
  await page.getByRole('button', { name: 'Resume' }).press('Enter')
  await page.getByText('2 new messages').waitFor()
  const values = await page.locator('.messages td:last-child').allTextContents()
  check(values.join() === 'second,first', 'the tail shows new records, also those that came during a pause')
  await page.close()
}

async function checkWriting({ logIn, check, directory }: Secured): Promise<void> {
  const { page, show } = await logIn('admin')
  const dialog = page.getByRole('dialog')
  await show('topic?name=orders', '6 messages')
  await page.getByLabel('Choose all').press('Space')
  await page.getByRole('button', { name: 'Replay 6' }).press('Enter')
  await dialog.getByLabel('To topic').fill('copies')
  await page.screenshot({ path: join(directory, 'replay.png') })
  await dialog.getByLabel('To topic').press('Enter')
  await page.getByText('Replayed 4 messages to copies.').waitFor()
  await show('topic?name=copies', 'second')
  await page.getByRole('button', { name: 'Produce' }).press('Enter')
  await dialog.getByLabel('Key (empty').fill('by hand')
  await dialog.locator('[name=kind]').selectOption('A tombstone (null)')
  await dialog.getByLabel('Headers').fill('why=a=b\n')
  await page.screenshot({ path: join(directory, 'produce.png') })
  await dialog.getByLabel('Key (empty').press('Enter')
  await page.getByText('7 messages').waitFor()
  const lines = (await download(page, 'JSON lines'))
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line))
  check(lines[5].value === ORDER && lines[5].headers[0].key === 'trace', 'a replay copies the committed records')
  const { key, value, headers } = lines[6]
  check(key === 'by hand' && value === null && headers[0].value === 'a=b', 'a tombstone is produced by keyboard')
  await page.close()
}

async function checkRights({ cluster, logIn, check }: Secured): Promise<void> {
  const { Topic } = ResourceType
  await cluster.allow(aclOf('bob', Operation.Write, Topic, 'orders'), aclOf('bob', Operation.Read, Topic, 'copies'))
  const { page, show } = await logIn('bob')
  await page.evaluate(`location.hash = '#/topic?name=orders'`)
  await page.getByText('this user may not read orders').waitFor()
  check(!(await page.locator('main').textContent()).includes('customer'), 'a user without Read sees no record')
  const statusOf = (path: string, body?: object) =>
    page.evaluate(`fetch('api/${path}', { ...${JSON.stringify(body ? { method: 'POST', body: JSON.stringify(body) } : {})},
      headers: { authorization: 'Bearer ' + sessionStorage.getItem('millrace.http.token /console/') } }).then(({ status }) => status)`)
  const reads = [
    'messages?text=Oslo&',
    'tail?at=0:0&',
    'message?',
    'export?records=0:0&',
    'export?records=0:0&format=csv&',
  ]
  const statuses = await Promise.all([
    ...reads.map((path) => statusOf(`${path}topic=orders`)),
    statusOf('replay', { topic: 'orders', records: '0:0' }),
    statusOf('replay', { topic: 'copies', records: '0:0' }),
  ])
  check(
    statuses.every((status) => status === 403),
    `search, tail, export and replay are denied too: ${statuses}`,
  )
  await show('topic?name=copies', '7 messages')
  await page.getByRole('button', { name: 'Produce' }).click()
  await page.getByRole('dialog').getByRole('button', { name: 'Produce' }).click()
  await page.getByText('this user may not write to copies').waitFor()
  check(true, 'a user without Write cannot produce, and the dialog says why')
  await page.close()
}

async function download(page: Page, format: string): Promise<string> {
  await page.getByRole('button', { name: 'Export' }).press('Enter')
  await page.getByRole('dialog').getByLabel('Format').selectOption(format)
  const file = page.waitForEvent('download')
  await page.getByRole('dialog').getByRole('button', { name: 'Export' }).press('Enter')
  await page.getByRole('dialog').waitFor({ state: 'detached' })
  return readFileSync(await (await file).path(), 'utf8')
}

async function takeScreenshots({ logIn, check, directory }: Secured, images: boolean): Promise<void> {
  const { page, show } = await logIn('admin')
  await show('topic?name=orders&text=order', 'aborted')
  await page.getByRole('button', { name: '3', exact: true }).click()
  await page.locator('.tree').waitFor()
  for (const width of [390, 1100]) {
    await page.setViewportSize({ width, height: width === 390 ? 1250 : 900 })
    for (const colorScheme of ['dark', 'light']) {
      await page.emulateMedia({ colorScheme })
      await page.screenshot({ path: join(directory, `records-${width}-${colorScheme}.png`) })
    }
    const overflow = `[document.documentElement, document.querySelector('.wide')].some((each) => each.scrollWidth > each.clientWidth)`
    check((await page.evaluate(overflow)) === false, `the messages fit a width of ${width}`)
  }
  if (images) await page.screenshot({ path: join(ROOT, 'docs/images/console-records.png') })
}
