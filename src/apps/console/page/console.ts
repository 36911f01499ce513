// The entry of the page: it routes the URL to a view, and shows who is logged in.
import type { Access, LoginMethods } from '../responses.ts'
import { ApiError, get, hasToken, isDenied, keepToken } from './api.ts'
import { showBroker } from './cluster/broker.ts'
import { showOverview } from './cluster/overview.ts'
import { showSecurity } from './cluster/security.ts'
import { element, fill, linkTo } from './dom.ts'
import { showGroup } from './group.ts'
import { showGroups } from './groups.ts'
import { showJobs } from './jobs.ts'
import { logOut, showLogin, takeTokenOfUrl } from './login.ts'
import { showSubject, showSubjects } from './schemas/subjects.ts'
import { showTopic } from './topic.ts'
import { showTopics } from './topics.ts'
import type { ViewContext } from './view.ts'

const VIEWS: Readonly<Record<string, { readonly title: string; readonly show: (context: ViewContext) => void }>> = {
  '': { title: 'Overview', show: showOverview },
  topics: { title: 'Topics', show: showTopics },
  topic: { title: 'Topic', show: showTopic },
  groups: { title: 'Groups', show: showGroups },
  group: { title: 'Group', show: showGroup },
  jobs: { title: 'Jobs', show: showJobs },
  broker: { title: 'Broker', show: showBroker },
  schemas: { title: 'Schemas', show: showSubjects },
  subject: { title: 'Subject', show: showSubject },
  security: { title: 'Security', show: showSecurity },
}
/** The navigation link that is marked for each detail view. */
const PARENTS: Readonly<Record<string, string>> = {
  topic: 'topics',
  group: 'groups',
  jobs: 'groups',
  subject: 'schemas',
  broker: '',
}

const main = document.querySelector('main')!
const logOutButton = document.querySelector<HTMLButtonElement>('#log-out')!
let leaving = new AbortController()

async function show(): Promise<void> {
  leaving.abort()
  leaving = new AbortController()
  const { signal } = leaving
  takeTokenOfUrl()
  const [path = '', query = ''] = location.hash.replace(/^#\/?/, '').split('?')
  const view = VIEWS[Object.hasOwn(VIEWS, path) ? path : '']!
  const values = new URLSearchParams(query)
  const name = values.get('name')
  document.title = `${name ?? view.title} – millrace`
  for (const link of document.querySelectorAll('header nav a')) {
    const isHere = link.getAttribute('href') === linkTo(PARENTS[path] ?? path)
    if (isHere) link.setAttribute('aria-current', 'page')
    else link.removeAttribute('aria-current')
  }
  const problem = element('p', { class: 'problem', role: 'alert', hidden: true })
  const content = element('div')
  const showError = (error: unknown) => {
    problem.hidden = error === null
    if (error === null) return
    fill(problem, (error as Error).message)
    problem.classList.toggle('denied', isDenied(error))
    if (error instanceof ApiError && error.status === 401) offerLogin(signal)
  }
  fill(main, problem, content)
  try {
    const access = await get<Access>('access', {}, signal)
    showAccess(access)
    view.show({
      main: content,
      values,
      signal,
      access,
      showError,
      remember: (kept) => history.replaceState(null, '', linkTo(path, kept)),
    })
  } catch (error) {
    if (signal.aborted) return
    showAccess(null)
    showError(error)
  }
}

/** Replaces the view with the login form, unless the node has no way to log in. */
async function offerLogin(signal: AbortSignal): Promise<void> {
  const { methods } = await get<LoginMethods>('login', {}, signal).catch(() => ({ methods: [] }))
  if (signal.aborted || methods.length === 0) return
  const notice = hasToken() ? 'Your session has ended.' : ''
  leaving.abort()
  keepToken(null)
  showAccess(null)
  showLogin(main, methods, notice)
}

/** `access` is null if the user may see nothing. */
function showAccess(access: Access | null): void {
  const user = access?.user ?? null
  fill(document.querySelector('#node')!, access === null ? '' : `node ${access.nodeId}`)
  fill(document.querySelector('#user')!, user)
  document.querySelector<HTMLElement>('#schemas')!.hidden = !access?.hasRegistry
  logOutButton.hidden = access === null
}

logOutButton.addEventListener('click', logOut)

// The fragment of the URL is the view, so the link must not be followed.
document.querySelector('.skip')!.addEventListener('click', (event) => {
  event.preventDefault()
  main.focus()
})

addEventListener('hashchange', () => {
  for (const dialog of document.querySelectorAll('dialog')) dialog.close()
  show()
  main.focus({ preventScroll: true })
  scrollTo(0, 0)
})
show()
