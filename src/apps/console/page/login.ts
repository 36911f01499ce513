// The login form, and logging out. Both reload the page, so that no samples of one user stay for the next.
import type { Access, LoggedIn, LoginMethod } from '../responses.ts'
import { ApiError, change, get, keepToken } from './api.ts'
import { button, element, fill } from './dom.ts'

type Field = readonly [name: string, text: string, autocomplete: string]

const FORMS: Readonly<Record<LoginMethod, { readonly choice: string; readonly fields: readonly Field[] }>> = {
  password: {
    choice: 'Use a password',
    fields: [
      ['user', 'User', 'username'],
      ['password', 'Password', 'current-password'],
    ],
  },
  jwt: { choice: 'Use an access token', fields: [['jwt', 'Access token (JWT)', 'off']] },
  token: { choice: "Use the node's token", fields: [['token', 'Token', 'off']] },
}

const WHERE_TOKEN_IS = 'It is the value of millrace.http.token, or else in the URL that the node printed at its start.'

/** `notice` says why the user has to log in again. */
export function showLogin(main: HTMLElement, methods: readonly LoginMethod[], notice = '', method = methods[0]!): void {
  const { fields } = FORMS[method]
  const inputs = fields.map(([name, , autocomplete]) =>
    element('input', { name, autocomplete, type: name === 'user' ? 'text' : 'password', required: true }),
  )
  const problem = element('p', { class: 'ill', role: 'alert' }, notice)
  const submit = element('button', { type: 'submit', class: 'main' }, 'Log in')
  const others = methods.filter((other) => other !== method)
  const form = element(
    'form',
    { class: 'login' },
    element('h1', {}, 'Log in'),
    isSecureContext ? null : element('p', { class: 'ill' }, 'This connection is not encrypted.'),
    ...fields.map(([, text], i) => element('label', {}, element('span', {}, text), inputs[i]!)),
    method === 'token' ? element('p', { class: 'quiet' }, WHERE_TOKEN_IS) : null,
    problem,
    submit,
    ...others.map((other) => button(FORMS[other].choice, () => showLogin(main, methods, '', other))),
  )
  form.addEventListener('submit', async (event) => {
    event.preventDefault()
    submit.disabled = true
    try {
      const values = Object.fromEntries(inputs.map(({ name, value }) => [name, value]))
      if (values.token === undefined) keepToken((await change<LoggedIn>('login', values)).token)
      else await useToken(values.token)
      location.reload()
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      fill(problem, error.message)
      submit.disabled = false
      inputs.at(-1)!.select()
      inputs.at(-1)!.focus()
    }
  })
  fill(main, form)
  inputs[0]!.focus()
}

async function useToken(token: string): Promise<void> {
  keepToken(token)
  const access = await get<Access>('access').catch((error: ApiError) => error)
  if (!(access instanceof ApiError)) return
  keepToken(null)
  throw access.status !== 401 ? access : new ApiError(401, 'Authentication failed: the token is wrong.')
}

/** Takes the token out of the URL that the node has printed, so that it stays out of bookmarks and copied links. */
export function takeTokenOfUrl(): void {
  const token = /^#token=([!-~]+)$/.exec(location.hash)?.[1]
  if (token === undefined) return
  keepToken(token)
  history.replaceState(null, '', '#/')
}

/** The tab forgets its token even if the node cannot be told. */
export async function logOut(): Promise<void> {
  await change('logout', {}).catch(() => undefined)
  keepToken(null)
  location.reload()
}
