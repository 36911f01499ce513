// Checks the lists of a queue's jobs on three secured nodes: their states, their errors, the pages, a retry, and ACLs.
import { join } from 'node:path'
import { Operation, ResourceType } from '../../../src/base/model/acl.ts'
import { connect, EARLIEST, fill, gate } from '../../apps/node-api/package.ts'
import { PASSWORDS } from '../../kit/certificates.ts'
import { aclOf } from '../../kit/security.ts'
import { until } from '../../kit/until.ts'
import { isUntouched, type Secured } from './secured.ts'
import { MARKUP } from './world.ts'

const CONFIG = {
  ...EARLIEST,
  'millrace.share.delay.max.ms': 3_600_000,
  'errors.deadletterqueue.topic.name': 'dlq.jobs',
  'errors.deadletterqueue.copy.record.enable': true,
}

export async function checkJobs({ cluster, logIn, check, directory }: Secured): Promise<void> {
  const sasl = { mechanism: 'PLAIN', username: 'admin', password: PASSWORDS.admin } as const
  const log = await connect({
    bootstrap: cluster.addressOf(1),
    tls: { ca: cluster.authority.issuer.cert },
    sasl,
    onNotice() {},
  })
  await log.topic('dlq.jobs', { partitions: 1, config: { 'errors.deadletterqueue.group.enable': true } })
  const topic = await log.topic('jobs', { partitions: 1, replicas: 3 })
  await topic.send({ value: 'send the reminder' }, { delayMs: 600_000 })
  for (const value of ['print the label', 'render the video']) await topic.send({ value })
  await fill(topic, 60)
  const rendered = gate()
  const seen: string[] = []
  log.work({ group: 'workers', topics: ['jobs'], config: CONFIG, backoffMs: 0 }, ({ value, offset }) => {
    if (offset === 1) throw new Error(`no printer ${MARKUP}`)
    return seen.push(`${value}`) === 1 && rendered.opened
  })
  await until(() => seen.length === 1)

  const { page, show } = await logIn('admin')
  const column = (nth: number) => page.locator(`main tbody td:nth-child(${nth})`).allTextContents()
  const openTab = async (name: string, text: string) => {
    await page.getByRole('link', { name, exact: true }).press('Enter')
    await page.getByText(text, { exact: true }).first().waitFor()
  }
  await show('group?name=workers', 'Show its jobs')
  await openTab('Show its jobs', 'k0')
  const firstPage = await column(4)
  await openTab('Next page', 'k59')
  check([...firstPage, ...(await column(4))].length === 60, 'two pages have the 60 waiting jobs')
  await openTab('Active', 'render the video')
  await openTab('Delayed', 'send the reminder')
  check((await column(4)).length === 1, 'the delayed job is listed alone, with its time')

  await openTab('Dead', 'print the label')
  await page.screenshot({ path: join(directory, 'dead-jobs.png') })
  const facts = [...(await column(5)), ...(await column(6))]
  check(
    facts.join() === `5,no printer ${MARKUP}` && (await isUntouched(page)),
    `a dead job has its error as text: ${facts}`,
  )
  await page.getByRole('button', { name: 'jobs-0, offset 1' }).press('Enter')
  await page.getByText('Header __dlq.errors.failure').waitFor()

  const onGroup = (operation: number) => aclOf('alice', operation, ResourceType.Group, 'workers')
  await cluster.allow(onGroup(Operation.Describe), aclOf('alice', Operation.Describe, ResourceType.Topic, 'jobs'))
  const alice = await logIn('alice')
  await alice.show('jobs?name=workers', 'This page has no jobs.')
  const problem = await alice.page.locator('main .ill').textContent()
  check(problem.includes('GROUP_AUTHORIZATION_FAILED'), `a user who may not read the queue sees why: ${problem}`)

  await page.getByRole('button', { name: 'Retry' }).press('Enter')
  await page.getByRole('dialog').getByRole('button', { name: 'Retry' }).press('Enter')
  await page.getByText('No job is dead.').waitFor()
  rendered.open()
  await until(() => seen.length === 62)
  check(seen.at(-1) === 'print the label', 'a retried job reaches the worker, and leaves the list')
  await log.close()
}
