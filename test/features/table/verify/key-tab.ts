// Does the console's tab Key show a key's present value in a real browser, and keep the text of clients as text?
//
//   npm run verify -- key-tab     needs apt-get install chromium
import { join } from 'node:path'
import { connect } from '../../../../src/apps/node-api/index.ts'
import { startBroker } from '../../../kit/broker-process.ts'
import { freePort } from '../../../kit/ports.ts'
import { startBrowser } from '../../../verify/console/browser.ts'
import { isUntouched } from '../../../verify/console/secured.ts'
import { verify } from '../../../verify/lib/verify.ts'

const MARKUP = `<img src=x onerror="document.title='taken'">&as=hex#`

await verify('key-tab', {}, async (_, { check, directory }) => {
  const http = `127.0.0.1:${await freePort()}`
  const broker = await startBroker({ directory: join(directory, 'data'), settings: { 'millrace.http.listener': http } })
  const log = await connect({ bootstrap: `127.0.0.1:${broker.port}` })
  const table = await log.table('prices', { partitions: 6, partitioner: 'crc32' })
  await table.put('tea', '3.20')
  await table.put('tea', '3.50')
  await table.put(MARKUP, `<b>bold</b>`)
  await table.put(Buffer.of(0xff), 'of bytes')
  await table.put('gone', 'soon')
  await table.delete('gone')
  await log.close()

  const browser = await startBrowser()
  try {
    const page = await browser.newPage()
    const errors: string[] = []
    page.on('pageerror', ({ message }) => errors.push(message))
    await page.goto(/^console: (.*)/m.exec(broker.output)![1]!)
    await page.getByText('All is well').waitFor()
    await page.goto(`http://${http}/console/#/topic?name=prices&tab=key`)

    const lookUp = async (key: string, writtenAs: string, expected: RegExp) => {
      await page.locator('form.tools input').fill(key)
      await page.getByLabel('Written as').selectOption(writtenAs)
      await page.getByRole('button', { name: 'Look up' }).click()
      const shown = page.getByText(expected).first()
      await shown.waitFor()
      check(await isUntouched(page), `${key}: ${await shown.textContent()}`)
    }
    await lookUp('tea', 'text', /^Present value, at offset \d+ of partition \d: 3\.50/)
    check(await page.getByText('3.20').isVisible(), 'the earlier record is listed')
    await lookUp(MARKUP, 'text', /^Present value.*<b>bold<\/b>/)
    await lookUp('ff', 'hex', /^Present value.*of bytes/)
    await lookUp('gone', 'text', /^Deleted at offset/)
    await lookUp('xyz', 'hex', /the key is not hex/)
    check(errors.length === 0, `the page reports no error ${errors.join('; ')}`.trim())
  } finally {
    await browser.close()
    await broker.stop()
  }
})
