// Does the console show subjects, the difference between versions and decoded records, and keep the text of schemas as
// text?
import { join } from 'node:path'
import { produceRecords } from '../../../src/client/records.ts'
import { createTopics } from '../../kit/admin.ts'
import { PASSWORDS } from '../../kit/certificates.ts'
import { withSchemaId } from '../../services/registry/codec.ts'
import { parse } from '../../services/registry/generated.ts'
import { basic, Rest, record } from '../../services/registry/rest.ts'
import { ROOT } from '../lib/verify.ts'
import { isUntouched, type Secured } from './secured.ts'

export const REGISTRY_SETTINGS = { 'millrace.schema.registry.listener': '127.0.0.1:0' }
const HOSTILE = `<img src=x onerror="document.title='taken'"><b>`
const ITEM = { name: 'item', type: 'string' }

export async function checkSchemas({ cluster, logIn, check, directory }: Secured, images = false): Promise<void> {
  const url = /"url":"(.*?)"/.exec(cluster.processOf(2).log)![1]
  const rest = new Rest(url, { ca: cluster.authority.issuer.cert, headers: basic('admin', PASSWORDS.admin) })
  await rest.register(HOSTILE, record([{ ...ITEM, doc: HOSTILE }]))
  const { id, schema } = await rest.register('orders-value', record([ITEM, { name: 'cents', type: 'int' }]))
  await rest.register(
    'orders-value',
    record([ITEM, { name: 'cents', type: 'long' }, { name: 'note', type: 'string', default: '' }]),
  )
  await cluster.withClient(3, async (client) => {
    await createTopics(client, [{ name: 'orders', assignments: [[3, 1, 2]] }])
    const parsed = parse('AVRO', schema)
    const records = Array.from({ length: 20_000 }, (_, cents) => ({
      value: withSchemaId(id, parsed.encode(JSON.stringify({ item: 'kettle', cents }))),
    }))
    await produceRecords(client, 'orders', 0, records)
  })

  const { page, show } = await logIn('admin')
  await page.getByRole('link', { name: 'Schemas' }).press('Enter')
  await page.getByRole('link', { name: HOSTILE }).press('Enter')
  check(
    (await page.locator('.schema').textContent()).includes('<img') && (await isUntouched(page)),
    'HTML in a subject and in a schema stays text',
  )
  await show('topic?name=orders&text=:4711}', '{"item":"kettle","cents":4711}')
  await page.getByRole('button', { name: '4,711' }).click()
  check(
    (await page.getByText('decoded by schema').textContent()).endsWith(`, decoded by schema ${id}`),
    'a search finds a number in Avro records',
  )
  await show('subject?name=orders-value', 'BACKWARD')
  check((await page.locator('.schema del').textContent()).trim() === '"type": "int"', 'the changed line is marked')
  for (const [width, colorScheme] of [
    [390, 'dark'],
    [1100, 'light'],
  ] as const) {
    await page.setViewportSize({ width, height: 760 })
    await page.emulateMedia({ colorScheme })
    await page.screenshot({ path: join(directory, `subject-${width}.png`) })
    check((await page.evaluate('document.documentElement.scrollWidth')) === width, `a subject fits a width of ${width}`)
  }
  if (images) await page.screenshot({ path: join(ROOT, 'docs/images/console-schema.png') })
  await page.getByLabel('Compared with').selectOption('2')
  await page.locator('.schema del').waitFor({ state: 'detached' })
  const bob = await logIn('bob')
  await bob.show('schemas', 'None')
  check((await bob.page.locator('tbody tr').all()).length === 0, 'a user without rights sees no subject')
}
