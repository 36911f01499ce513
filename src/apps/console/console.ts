// Authenticates and routes the console's HTTP requests.
//
//   /console/            the page                     open to anyone who can connect
//   /console/api/login   the ways to log in           open too
//   /console/api/…       its data, and its changes    needs a session or the token
//
// No request is trusted for where it seems to come from, because a proxy may stand before any port.
// A session acts as its user, and the token as the node. The brokers decide what either may do.

import { bearerOf, hasToken } from '../../base/http/bearer.ts'
import { CERTIFICATE_NEEDED, isForeign } from '../../base/http/guards.ts'
import { LoginTurns } from '../../base/http/login-turns.ts'
import type { ConsoleRequest, ConsoleResponse } from '../../base/http/operator-port.ts'
import { javaAddress } from '../../base/lib/ip-address.ts'
import { BusyError, KeyedLimits } from '../../base/lib/keyed-limits.ts'
import type { Calls } from '../../base/lib/thread-calls.ts'
import { ANONYMOUS, HTTP_TOKEN_PRINCIPAL } from '../../base/model/caller.ts'
import { LoginError } from '../../client/login.ts'
import type { ConsoleNode, ConsoleRoutes } from '../../server/broker/http/console-node.ts'
import type { ConsoleApi, ConsoleHost, ConsoleStart } from '../../server/broker/http/console-thread.ts'
import { CHANGES } from './changes.ts'
import { ENDPOINTS } from './endpoints.ts'
import { errorResponse, json, responseOf, responseToError, responseToLines } from './http-responses.ts'
import { loadOf } from './load.ts'
import { authorizationOf, logIn, methodsOf } from './login.ts'
import { pageFile } from './page-files.ts'
import { BadRequest, Body, isSpellingOf, Query } from './query.ts'
import { RegistryLink } from './registry-link.ts'
import type { Access, LoggedIn, LoginMethods } from './responses.ts'
import { type ConsoleSession, Sessions } from './sessions.ts'
import { summarize } from './summaries.ts'
import { type Workspace, Workspaces } from './workspaces.ts'

/**
 * A login costs this thread a PBKDF2 and the broker a connection. An address, which may be a proxy's, can keep half of
 * the port's 64 connections busy with logins.
 */
const LOGIN_LIMITS = { runningMax: 8, addressRunningMax: 4, addressInFlightMax: 32 }
/** A browser sends six requests at once. A user can keep a quarter of the port's connections busy. */
const USER_LIMITS = { runningMax: 6, inFlightMax: 16 }
const NAME_CHARACTERS_MAX = 256
const NO_OWN_LOGIN =
  'the token acts as this node, which has no login of its own: log in as a user, or set sasl.mechanism.inter.broker.protocol ' +
  'and the username and password of its sasl.jaas.config'

export class ConsolePages implements ConsoleApi {
  readonly #node: ConsoleNode
  readonly #sessions: Sessions
  readonly #workspaces = new Workspaces()
  readonly #logins = new LoginTurns(LOGIN_LIMITS)
  readonly #userLimits = new KeyedLimits(USER_LIMITS)
  readonly #host: Calls<ConsoleHost>
  #routes: ConsoleRoutes
  /** The workspaces have fetched their lists under these ACLs. */
  #rightsVersion = -1

  constructor({ node, routes }: ConsoleStart, host: Calls<ConsoleHost>) {
    this.#host = host
    this.#node = node
    this.#routes = routes
    this.#sessions = new Sessions(node.sessions)
  }

  setRoutes(routes: ConsoleRoutes): void {
    this.#routes = routes
  }

  async respond(request: ConsoleRequest): Promise<ConsoleResponse> {
    const session = await this.#sessionOf(request)
    const response = await this.#respond(request, session)
    const change = summarize(request, response.status)
    if (change !== null) {
      const withoutSession = hasToken(request.headers, this.#node.token) ? HTTP_TOKEN_PRINCIPAL : ANONYMOUS
      const principal = session === null ? withoutSession : `User:${session.user}`
      await this.#host.audit(
        { principal, clientHost: `/${javaAddress(request.address)}`, listenerName: 'console' },
        change,
      )
    }
    return response
  }

  async #sessionOf({ headers }: ConsoleRequest): Promise<ConsoleSession | null> {
    const session = this.#sessions.of(bearerOf(headers) ?? '', Date.now())
    if (session === null) return null
    const rightsVersion = await this.#host.rightsVersionOf(`User:${session.user}`, session.proof)
    if (rightsVersion === null) {
      this.#logOut(session)
      return null
    }
    if (rightsVersion !== this.#rightsVersion) this.#workspaces.endAll()
    this.#rightsVersion = rightsVersion
    return session
  }

  async #respond(request: ConsoleRequest, session: ConsoleSession | null): Promise<ConsoleResponse> {
    const { method, path, headers, body } = request
    const { pathname, searchParams } = new URL(path, 'http://console')
    const name = pathname.slice('/console/'.length)
    const isRead = method === 'GET' || method === 'HEAD'
    if (!name.startsWith('api/')) {
      const file = isRead ? pageFile(name || 'index.html') : null
      return file === null ? errorResponse(404, 'there is no such page') : responseOf(200, file.type, file.text)
    }
    if (isForeign(headers)) return errorResponse(403, 'cross-site requests are not allowed')
    if (!isRead && method !== 'POST') return errorResponse(405, 'GET and POST only')
    const route = name.slice('api/'.length)
    // The console reaches the listener with the node's certificate, so it must see the user's itself.
    const isOfUser = route === 'login' ? !isRead : session !== null
    if (isOfUser && this.#node.needsCertificate && !request.isCertified) return errorResponse(401, CERTIFICATE_NEEDED)
    try {
      if (route === 'login') return isRead ? json(200, this.#methods()) : await this.#logIn(request)
      if (session === null && !hasToken(headers, this.#node.token)) return errorResponse(401, this.#whyRefused())
      if (!isRead && [...searchParams.keys()].some((given) => isSpellingOf(given, 'dryRun')))
        throw new BadRequest('dryRun belongs in the body')
      return await (isRead ? this.#show(route, new Query(searchParams), session) : this.#change(route, body, session))
    } catch (error) {
      if (error instanceof BusyError)
        return errorResponse(429, `too many ${route === 'login' ? 'logins' : 'requests'} at once: try again`)
      if (session === null || !(error instanceof LoginError)) return responseToError(error)
      this.#logOut(session)
      return errorResponse(401, 'the broker no longer accepts the credentials of this session: log in again')
    }
  }

  #methods(): LoginMethods {
    return { methods: [...methodsOf(this.#routes.ofUsers), ...(this.#node.token === null ? [] : ['token' as const])] }
  }

  #whyRefused(): string {
    if (this.#routes.ofUsers !== null) return 'authentication is required: there is no session, or it has ended'
    if (this.#node.token !== null) return 'authentication failed: the token is missing or wrong'
    return 'authentication is required, but this node has no users, and millrace.http.token is not set'
  }

  async #logIn({ address, body }: ConsoleRequest): Promise<ConsoleResponse> {
    const route = this.#routes.ofUsers
    if (route === null) throw new BadRequest('this node has no SASL listener, so it has no users')
    const values = new Body(body)
    // The broker delays a failed login.
    const accepted = await this.#logins.run(address, values.textOrNull('jwt') ?? values.text('user'), () =>
      logIn(route, values, this.#host),
    )
    if (accepted === null) return errorResponse(401, 'authentication failed: the broker rejects these credentials')
    const session = this.#sessions.begin(accepted, Date.now())
    return json(200, { user: shownName(accepted.user), ...session } satisfies LoggedIn)
  }

  #logOut(session: ConsoleSession): void {
    this.#sessions.end(session)
    this.#workspaces.end(identityOf(session))
  }

  async #show(name: string, query: Query, session: ConsoleSession | null): Promise<ConsoleResponse> {
    const { nodeId, hasRegistry } = this.#node
    if (name === 'access') {
      const access = { nodeId, user: session && shownName(session.user) }
      return json(200, { ...access, ...(hasRegistry && { hasRegistry }) } satisfies Access)
    }
    if (name === 'load' && session === null) return json(200, loadOf(this.#node))
    const endpoint = Object.hasOwn(ENDPOINTS, name) ? ENDPOINTS[name] : undefined
    if (endpoint === undefined) return errorResponse(404, 'there is no such endpoint')
    const registry = this.#registryOf(session)
    return this.#as(session, async (workspace) =>
      json(200, await endpoint({ ...(await workspace.link.view()), registry }, query, workspace, this.#node)),
    )
  }

  async #change(name: string, body: string, session: ConsoleSession | null): Promise<ConsoleResponse> {
    if (name === 'logout') {
      if (session !== null) this.#logOut(session)
      return json(200, {})
    }
    const change = Object.hasOwn(CHANGES, name) ? CHANGES[name] : undefined
    if (change === undefined) return errorResponse(404, 'there is no such endpoint')
    const values = new Body(body)
    if (!change.hasDryRun && values.asksFor('dryRun')) throw new BadRequest(`${name} has no dry run`)
    return this.#as(session, async ({ link, catalogue }) => {
      const { value, errors } = await change({ ...(await link.change()), registry: this.#registryOf(session) }, values)
      catalogue.forget()
      return errors.length > 0 ? responseToLines(errors) : json(200, value)
    })
  }

  #registryOf(session: ConsoleSession | null): RegistryLink | undefined {
    if (!this.#node.hasRegistry) return undefined
    return new RegistryLink(this.#host.get, session && authorizationOf(session.credentials))
  }

  async #as(
    session: ConsoleSession | null,
    action: (workspace: Workspace) => Promise<ConsoleResponse>,
  ): Promise<ConsoleResponse> {
    const { ofNode, ofUsers } = this.#routes
    if (session === null)
      return ofNode === null
        ? errorResponse(502, NO_OWN_LOGIN)
        : this.#workspaces.use({ identity: 'node', user: null }, ofNode, action)
    const { address, tls } = ofUsers!
    const { user, credentials: login } = session
    const owner = { identity: identityOf(session), user }
    return this.#userLimits.run(user, () => this.#workspaces.use(owner, { address, tls, login }, action))
  }
}

/** Each session has a workspace of its own, so that a new password does not keep an old one's session alive. */
function identityOf({ slot, expiresAtMs }: ConsoleSession): string {
  return `${slot} ${expiresAtMs}`
}

function shownName(user: string): string {
  return user.slice(0, NAME_CHARACTERS_MAX)
}
