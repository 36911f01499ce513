// The overview of a cluster with a tiered topic, whose store goes away.
import { mkdirSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { createTopics } from '../../kit/admin.ts'
import { fill, OFTEN, TIERED, untilEvicted } from '../../kit/tiered-topic.ts'
import type { Report } from '../lib/verify.ts'
import type { Browser } from './browser.ts'
import { type Secured, withSecured } from './secured.ts'

export function checkTier(browser: Browser, report: Report): Promise<void> {
  const store = join(report.directory, 'history')
  mkdirSync(store)
  const body = async ({ cluster, logIn, check }: Secured) => {
    const client = await cluster.connectRaw(2)
    await cluster.withClient(2, (admin) =>
      createTopics(admin, [{ name: 'events', assignments: [[2, 1, 3]], configs: TIERED }]),
    )
    await fill(client, 0, 450)
    await untilEvicted(client, 400)
    renameSync(store, `${store}.away`)
    await fill(client, 450, 650)
    const { page } = await logIn('admin')
    const problem = page.getByText('tiered storage fails on node 2')
    await problem.waitFor()
    check((await problem.textContent()).includes(store), `the overview has the cause: ${await problem.textContent()}`)
    const [amounts] = /In the tier.*?B.*?B/.exec(await page.locator('main').textContent()) ?? ['']
    check(/4(\.0\d?)? MB.*Not uploaded.*2\.5\d? MB/.test(amounts), `it has the bytes: ${amounts}`)
    renameSync(`${store}.away`, store)
    await page.getByText('All is well').waitFor()
  }
  return withSecured(browser, report, body, { ...OFTEN, 'millrace.tier.url': `file://${store}` })
}
