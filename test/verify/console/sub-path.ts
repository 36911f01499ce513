// Uses the consoles of two nodes under sub-paths of one reverse proxy, which ends TLS towards them.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { request } from 'node:https'
import type { AddressInfo } from 'node:net'
import type { Secured } from './secured.ts'

export async function checkSubPath({ cluster, logIn, check }: Secured): Promise<void> {
  const strays: string[] = []
  const proxy = createServer((incoming, outgoing) => {
    const [, node, path] = /^\/tools\/node-([12])(\/.*)$/.exec(incoming.url!) ?? []
    if (path === undefined) {
      strays.push(incoming.url!)
      outgoing.writeHead(404).end()
      return
    }
    const forwarded = request({
      host: '127.0.0.1',
      port: cluster.httpPortOf(Number(node)),
      ca: cluster.authority.issuer.cert,
      path,
      method: incoming.method,
      headers: { ...incoming.headers, 'x-forwarded-for': '203.0.113.7' },
    })
    forwarded.on('error', () => outgoing.destroy())
    incoming.pipe(forwarded).on('response', (from) => from.pipe(outgoing.writeHead(from.statusCode!, from.headers)))
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const base = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/tools`
  try {
    const { page, show } = await logIn('admin', { root: `${base}/node-1/console` })
    await show('topics', 'orders')
    await page.getByRole('button', { name: 'Create a topic' }).click()
    await page.getByLabel('Name').fill('proxied')
    await page.getByLabel('Name').press('Enter')
    await page.getByRole('link', { name: 'proxied' }).waitFor()
    await page.goto(`${base}/node-2/`)
    await page.getByLabel('Password').waitFor()
    await page.goto(`${base}/node-1/`)
    await page.getByRole('button', { name: 'Log out' }).waitFor()
    await page.close()
    check(
      strays.length === 0,
      `sub-path: redirects, logins and changes stay under it, and each path has its session ${strays}`.trim(),
    )
  } finally {
    proxy.close()
    proxy.closeAllConnections()
  }
}
