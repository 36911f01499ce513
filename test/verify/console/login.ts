// Checks the login page of a secured node, over HTTPS.
import { join } from 'node:path'
import { millraceCommand, startBroker } from '../../kit/broker-process.ts'
import { AUTHORIZER_SETTINGS, PASSWORDS, TestAuthority } from '../../kit/certificates.ts'
import { freePort } from '../../kit/ports.ts'
import { runToEnd } from '../../kit/run.ts'
import { propertiesOf } from '../../kit/settings.ts'
import type { Report } from '../lib/verify.ts'
import type { Browser } from './browser.ts'

export async function checkLogin(browser: Browser, { directory, check }: Report): Promise<void> {
  const authority = new TestAuthority()
  const httpPort = await freePort()
  const http = { 'millrace.http.listener': `127.0.0.1:${httpPort}`, 'millrace.http.ssl': true }
  const settings = { ...authority.brokerSettings('SASL_SSL'), ...AUTHORIZER_SETTINGS, ...http }
  const broker = await startBroker({ directory: join(directory, 'secured'), settings })
  const page = await browser.newPage({ viewport: { width: 1200, height: 560 }, ignoreHTTPSErrors: true })
  const logIn = async (user: string, password: string) => {
    await page.getByLabel('User').fill(user)
    await page.getByLabel('Password').fill(password)
    await page.getByRole('button', { name: 'Log in' }).click()
  }
  const see = async (text: string, picture: string) => {
    await page.getByText(text).first().waitFor()
    await page.screenshot({ path: join(directory, `${picture}.png`) })
  }
  try {
    const config = authority.write(propertiesOf(authority.clientSettings('SASL_SSL')).join('\n'))
    for (const line of ['topic create hers', 'topic create theirs', 'acl add -p User:alice -o Read --topic hers']) {
      await runToEnd(
        millraceCommand([...line.split(' '), '-b', `127.0.0.1:${broker.port}`, '--command-config', config]),
      )
    }
    await page.goto(`https://127.0.0.1:${httpPort}/console/`)
    await logIn('alice', PASSWORDS.bob)
    await see('the broker rejects these credentials', 'login')
    await logIn('alice', PASSWORDS.alice)
    await see('Access denied: this user may not describe the cluster', 'denied')
    check(
      (await page.locator('#user').textContent()) === 'alice',
      'login: the page says who is logged in, and what is denied',
    )
    await page.getByRole('link', { name: 'Topics', exact: true }).click()
    await see('hers', 'topics')
    check(!(await page.getByText('theirs').isVisible()), "login: the list has only the user's topics")
    await page.getByRole('button', { name: 'Log out' }).click()
    await logIn('admin', PASSWORDS.admin)
    await see('theirs', 'admin')
    check(true, 'login: after logging out, the next user sees other topics')
  } finally {
    await page.close()
    await broker.kill()
    await authority.remove()
  }
}
