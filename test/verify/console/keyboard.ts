// Uses the console with key presses only. It looks at the page to see where the focus is, and never moves it.
import type { Page } from './browser.ts'
import type { Secured } from './secured.ts'

const TABS_MAX = 60
const FOCUSED = `(({ ariaLabel, labels, textContent, tagName }) =>
  tagName === 'MAIN' || tagName === 'BODY' ? tagName : ariaLabel ?? labels?.[0]?.firstChild.textContent ?? textContent)(document.activeElement)`

/** Throws if the control cannot be reached, or has no focus ring. */
async function tabTo(page: Page, name: string): Promise<void> {
  for (let presses = 0; !String(await page.evaluate(FOCUSED)).startsWith(name); presses++) {
    if (presses === TABS_MAX) throw new Error(`Tab does not reach ${name}`)
    await page.keyboard.press('Tab')
  }
  const outline = await page.evaluate('getComputedStyle(document.activeElement).outlineStyle')
  if (outline === 'none') throw new Error(`${name} has no focus ring`)
}

/** `group` is an empty group with offsets in `orders`. */
export async function checkKeyboard({ logIn, check }: Secured, group: string): Promise<void> {
  const { page } = await logIn('admin')
  const { keyboard } = page
  const focused = () => page.evaluate(FOCUSED)
  const use = async (name: string, text?: string) => {
    await tabTo(page, name)
    await keyboard.press('Enter')
    if (text !== undefined) await page.getByText(text).first().waitFor()
  }
  const type = async (values: Record<string, string>) => {
    for (const [name, text] of Object.entries(values)) await tabTo(page, name).then(() => keyboard.type(text))
  }
  await page.getByText('Broker 2').waitFor()
  await tabTo(page, 'Broker 2')
  await page.evaluate('window.earlier = document.activeElement')
  await page.evaluate('new Promise(function wait(done) { earlier.isConnected ? setTimeout(wait, 50, done) : done() })')
  check((await focused()) === 'Broker 2', 'keyboard: the focus stays on a link while its table is drawn again')
  await use('Security', 'Mechanisms')
  await use('Skip to content')
  check(
    (await focused()) === 'MAIN' && (await page.getByText('Mechanisms').isVisible()),
    'keyboard: the skip link keeps the view',
  )
  await use('Add a user', 'Repeat it')
  await keyboard.press('Escape')
  await page.getByRole('dialog').waitFor({ state: 'detached' })
  check((await focused()) === 'Add a user', 'keyboard: Escape closes a dialog, and the focus returns')
  await use('Add a user', 'Repeat it')
  await type({ Name: 'typist', Password: 'secret', 'Repeat it': 'secret' })
  await use('Add', 'typist')
  await use('Delete typist', 'Its ACLs and quotas')
  await use('Delete')
  await page.getByRole('link', { name: 'typist' }).waitFor({ state: 'detached' })
  check((await focused()) !== 'BODY', 'keyboard: a user is added and deleted, and the focus stays in the table')
  await use('ACLs', 'Principal')
  await use('Add an ACL', 'Resource type')
  await type({ Principal: 'User:typist', Operation: 'W', 'Resource name': 'orders' })
  await use('Add', 'Allow Write')
  await use('Remove: Allow User:typist', 'Remove this ACL?')
  await use('Remove')
  await page.getByText('Allow Write').waitFor({ state: 'detached' })
  await use('Groups', group)
  await use(group, 'records behind')
  await use('Reset offsets', 'Nothing changes before')
  await type({ 'Reset to': 'o' })
  await type({ Offset: '7' })
  await use('Preview', 'skips 7')
  await use('Reset')
  await page.getByRole('cell', { name: '7', exact: true }).first().waitFor()
  await page.getByRole('dialog').waitFor({ state: 'detached' })
  check((await focused()) === 'Reset offsets', 'keyboard: an ACL is added and removed, and a group is reset')
}
