// Checks the views of brokers, load, groups, users and ACLs on three secured nodes. Pictures of them go into the part's
// directory.
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Operation, ResourceType } from '../../../src/base/model/acl.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { setPassword } from '../../../src/client/admin/users.ts'
import { alterClientQuotas, findCoordinator, offsetCommit } from '../../../src/client/apis.ts'
import { type Client, throwIfError } from '../../../src/client/client.ts'
import { produceRecords } from '../../../src/client/records.ts'
import { createTopics } from '../../kit/admin.ts'
import { aclOf } from '../../kit/security.ts'
import { retry } from '../../kit/until.ts'
import { ROOT } from '../lib/verify.ts'
import type { Page } from './browser.ts'
import { checkKeyboard } from './keyboard.ts'
import { isUntouched, type Secured, type UserTab } from './secured.ts'
import { checkSubPath } from './sub-path.ts'
import { MARKUP } from './world.ts'

const SUPER_USERS = `User:admin;User:${MARKUP}`
export const CLUSTER_SETTINGS = { 'super.users': SUPER_USERS, 'millrace.shards': 1, 'broker.session.timeout.ms': 9000 }
/** The first hundred records of each partition are a second apart from here. */
const FIRST_MS = Math.floor(Date.now() / 60_000) * 60_000 - 3_600_000
const SCREENSHOT_MS = 60_000

export async function checkCluster(secured: Secured, images = false): Promise<void> {
  const { cluster, logIn, check } = secured
  const clients = await Promise.all(cluster.ids.map((id) => cluster.connect(id)))
  await fill(secured, clients)
  const admin = await logIn('admin', { timezoneId: 'Asia/Tokyo' })
  await checkViews(secured, admin)
  await checkReset(secured, admin)
  await admin.show('', 'Broker 3')
  const ending = new AbortController()
  const load = Promise.all(clients.map((client, partition) => keepProducing(client, partition, ending.signal)))
  // An error of the load is thrown below.
  load.catch(() => undefined)
  try {
    const shownAfter = sleep(images ? SCREENSHOT_MS : 0)
    await checkRestricted(secured)
    await checkSubPath(secured)
    await checkKeyboard(secured, 'typed')
    await admin.page
      .locator('.plot', { hasText: 'Records produced' })
      .getByText(/^3: [1-9]/)
      .waitFor()
    check(true, 'overview: node 1 plots the records that node 3 gets')
    const rowOf = (name: string) => admin.page.locator('table', { hasText: name }).locator('tbody tr').first()
    await rowOf('Busiest topics').getByText('orders').waitFor()
    await rowOf('Largest topics').getByText('orders').waitFor()
    check(true, `overview: the busiest and the largest topic is ${await rowOf('Busiest topics').textContent()}`)
    await shownAfter
    await admin.page.setViewportSize({ width: 1100, height: 960 })
    if (images) await admin.page.screenshot({ path: join(ROOT, 'docs/images/console-overview.png') })
  } finally {
    ending.abort()
    await load.finally(() => clients.map((client) => client.close()))
  }
  await cluster.kill(3)
  await admin.page.getByText('3: unknown').first().waitFor()
  const legend = await admin.page.locator('.plot figcaption').first().textContent()
  check(/all: unknown1: \d.*3: unknown/.test(legend), `overview: a dead node and the sum are unknown: ${legend}`)
  await picture(secured, admin.page, 'dead')
}

async function fill({ cluster }: Secured, clients: readonly Client[]): Promise<void> {
  const first = clients[0]!
  const assignments = [
    [1, 2],
    [2, 3],
    [3, 1],
  ]
  await createTopics(first, [{ name: 'orders', assignments }, { name: 'salaries' }])
  const records = Array.from({ length: 100 }, (_, i) => ({ value: `order ${i}`, timestampMs: FIRST_MS + 1000 * i }))
  for (const [partition, client] of clients.entries())
    await retry(() => produceRecords(client, 'orders', partition, records))
  for (const group of ['billing', 'typed', MARKUP])
    await retry(() => Promise.any(clients.map((client) => commit(client, group))), 30_000)
  for (const user of ['carol', MARKUP]) await setPassword(first, user, 'secret', [], { iterations: 4096 })
  const ops = [{ key: 'producer_byte_rate', value: 1_000_000, remove: false }]
  const entity = [{ entityType: 'client-id', entityName: MARKUP }]
  await first.request(alterClientQuotas, { entries: [{ entity, ops }], validateOnly: false })
  await cluster.allow(
    aclOf(MARKUP, Operation.Read, ResourceType.Group, MARKUP),
    aclOf('alice', Operation.Read, ResourceType.Topic, 'orders'),
    aclOf('alice', Operation.Describe, ResourceType.Group, 'billing'),
  )
}

/** Rejects unless the client's broker is the coordinator. */
async function commit(client: Client, groupId: string): Promise<void> {
  await client.request(findCoordinator, { key: groupId, keyType: 0, coordinatorKeys: [groupId] })
  const row = { committedOffset: 0, committedLeaderEpoch: -1, committedMetadata: '' }
  const { topics } = await client.request(offsetCommit, {
    groupId,
    generationIdOrMemberEpoch: -1,
    memberId: '',
    groupInstanceId: null,
    retentionTimeMs: -1,
    topics: [
      {
        name: 'orders',
        topicId: ZERO_UUID,
        partitions: [0, 1, 2].map((partitionIndex) => ({ ...row, partitionIndex })),
      },
    ],
  })
  throwIfError(topics[0]!.partitions[0]!.errorCode)
}

async function keepProducing(client: Client, partition: number, signal: AbortSignal): Promise<void> {
  for (let turn = 0; !signal.aborted; turn++) {
    const length = Math.round(60 + 30 * partition + 40 * Math.sin(turn / 15 + 2 * partition))
    await produceRecords(
      client,
      'orders',
      partition,
      Array.from({ length }, () => ({ value: 'x'.repeat(200) })),
    )
    await sleep(250)
  }
}

async function checkViews(secured: Secured, { page, show }: UserTab): Promise<void> {
  const views = {
    users: ['security', MARKUP],
    acls: ['security?tab=acls', `User:${MARKUP}`],
    quotas: ['security?tab=quotas', `client-id=${MARKUP}`],
    groups: ['topic?name=orders&tab=groups', MARKUP],
    configs: ['broker?node=2&tab=configs', SUPER_USERS],
    broker: ['broker?node=2', secured.cluster.dataOf(2)],
  } as const
  for (const [name, [path, text]] of Object.entries(views)) {
    await show(path, text)
    const fits = await picture(secured, page, name)
    secured.check(fits && (await isUntouched(page)), `${name}: HTML stays text, and the view fits a narrow screen`)
  }
}

async function checkReset(secured: Secured, { page, show }: UserTab): Promise<void> {
  const inTokyo = new Date(FIRST_MS + 40_000 + 9 * 3_600_000).toISOString().slice(0, 19)
  await show('group?name=billing', 'Empty · 0 members · 300 records behind')
  await page.getByRole('button', { name: 'Reset offsets' }).click()
  await page.getByLabel('Reset to').press('t')
  await page.getByLabel('Time (Asia/Tokyo)').fill(inTokyo)
  await page.getByRole('button', { name: 'Preview' }).click()
  await page.getByText('skips 40').first().waitFor()
  await picture(secured, page, 'preview')
  await page.getByRole('button', { name: 'Reset', exact: true }).click()
  await page.getByText('180 records behind').waitFor()
  secured.check(true, "reset: a time in the browser's zone is previewed, and then applied")
}

async function checkRestricted({ cluster, logIn, check }: Secured): Promise<void> {
  const { page, show } = await logIn('alice', { root: cluster.consoleOf(2) })
  await show('topic?name=orders&tab=groups', 'billing')
  await page.getByText(/3 partitions · [\d,]+ records by offsets/).waitFor()
  check((await page.locator('tbody a').allTextContents()).join() === 'billing', 'alice sees only her group of a topic')
  for (const path of [
    '',
    'broker?node=1',
    'broker?node=1&tab=configs',
    'security',
    'security?tab=acls',
    'security?tab=quotas',
  ]) {
    await show('topics', 'orders')
    await page.evaluate(`location.hash = '#/${path}'`)
    await page.getByText('Access denied').waitFor()
    check((await page.locator('main :is(table, .plot)').all()).length === 0, `alice is denied #/${path}`)
  }
  await page.close()
}

/** Takes a wide light and a narrow dark picture. Resolves to whether the narrow page needs no sideways scrolling. */
async function picture({ directory }: Secured, page: Page, name: string): Promise<boolean> {
  await page.screenshot({ path: join(directory, `${name}-wide.png`) })
  await page.setViewportSize({ width: 390, height: 760 })
  await page.emulateMedia({ colorScheme: 'dark' })
  await page.screenshot({ path: join(directory, `${name}-narrow.png`) })
  const fits = await page.evaluate('document.documentElement.scrollWidth <= innerWidth')
  await page.setViewportSize({ width: 1200, height: 760 })
  await page.emulateMedia({ colorScheme: 'light' })
  return fits === true
}
