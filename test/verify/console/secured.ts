// The set-up of the parts that drive the console of three secured nodes.
import { join } from 'node:path'
import { SecuredCluster } from '../../apps/console/secured-cluster.ts'
import { PASSWORDS } from '../../kit/certificates.ts'
import type { NodeSettings } from '../../kit/settings.ts'
import type { Report } from '../lib/verify.ts'
import type { Browser, Page, PageOptions } from './browser.ts'

type User = keyof typeof PASSWORDS

export interface UserTab {
  readonly page: Page
  /** Navigates to a view, such as `topic?name=orders`, and waits for a text in it. */
  show(path: string, text: string): Promise<void>
}

export interface Secured extends Report {
  readonly cluster: SecuredCluster
  /** Opens a tab at the console of node 1, or at `root`, and logs in. */
  logIn(user: User, options?: Partial<PageOptions> & { readonly root?: string }): Promise<UserTab>
}

/**
 * Runs `body` on a new cluster, and checks that no page has thrown an error, opened an alert or broken its security
 * policy.
 */
export async function withSecured(
  browser: Browser,
  report: Report,
  body: (secured: Secured) => Promise<void>,
  settings: NodeSettings = {},
): Promise<void> {
  const cluster = new SecuredCluster(join(report.directory, 'cluster'), settings)
  const pages: Page[] = []
  const errors: string[] = []
  const logIn: Secured['logIn'] = async (user, { root = cluster.consoleOf(1), ...options } = {}) => {
    const page = await browser.newPage({ viewport: { width: 1200, height: 760 }, ignoreHTTPSErrors: true, ...options })
    pages.push(page)
    page.on('console', (message) => message.text().includes('Content Security Policy') && errors.push(message.text()))
    page.on('pageerror', (error) => errors.push(error.message))
    page.on('dialog', (dialog) => {
      errors.push(`an alert: ${dialog.message()}`)
      dialog.dismiss()
    })
    await page.goto(root)
    await page.getByLabel('User').fill(user)
    await page.getByLabel('Password').fill(PASSWORDS[user])
    await page.getByLabel('Password').press('Enter')
    await page.getByRole('button', { name: 'Log out' }).waitFor()
    const show = async (path: string, text: string) => {
      await page.evaluate(`location.hash = ${JSON.stringify(`#/${path}`)}`)
      await page.getByText(text, { exact: true }).first().waitFor()
    }
    return { page, show }
  }
  try {
    await cluster.startAll()
    await body({ ...report, cluster, logIn })
    report.check(errors.length === 0, `the pages report no error ${errors.join('; ')}`.trim())
  } finally {
    for (const page of pages) await page.close()
    await cluster.close()
  }
}

/** Resolves to true if no text of a client has become an element, and none of its scripts has run. */
export async function isUntouched(page: Page): Promise<boolean> {
  const test = `!document.querySelector(':is(main, dialog) :is(img, script, b)') && document.title !== 'taken'`
  return (await page.evaluate(test)) === true
}
