// Authenticates and routes the console's HTTP requests.
//
//   /console/            the page                     open to anyone who can connect
//   /console/api/login   the ways to log in           open too
//   /console/api/…       its data, as JSON            needs a session or the token, except directly on loopback of a
//                                                     plaintext node
//   POST …               changes                      needs a session or the token
//
// A session acts as its user, and the token as the node. The brokers decide what either may do.

import { bearerOf, hasToken } from '../../base/http/bearer.ts'
import { CERTIFICATE_NEEDED, isForeign, isForHost, isProxied } from '../../base/http/guards.ts'
import type { ConsoleRequest, ConsoleResponse } from '../../base/http/operator-port.ts'
import { LoginError } from '../../client/login.ts'
import type { ConsoleNode, ConsoleRoutes } from '../../server/broker/http/console-node.ts'
import type { ConsoleApi, ConsoleStart } from '../../server/broker/http/console-thread.ts'
import type { RegistryApi } from '../../services/registry/contract.ts'
import { CHANGES } from './changes.ts'
import { ENDPOINTS } from './endpoints.ts'
import { errorResponse, json, responseOf, responseToError, responseToLines } from './http-responses.ts'
import { loadOf } from './load.ts'
import { authorizationOf, logIn, methodsOf } from './login.ts'
import { pageFile } from './page-files.ts'
import { BadRequest, Body, Query } from './query.ts'
import { RegistryLink } from './registry-link.ts'
import type { Access, LoggedIn, LoginMethods } from './responses.ts'
import { type ConsoleSession, Sessions } from './sessions.ts'
import { type Workspace, Workspaces } from './workspaces.ts'

/** A login costs this thread a PBKDF2 and the broker a connection, before anybody is known. */
const LOGINS_AT_ONCE = 8
const NO_OWN_LOGIN =
  'the token acts as this node, which has no login of its own: log in as a user, or set sasl.mechanism.inter.broker.protocol ' +
  'and the username and password of its sasl.jaas.config'

interface Caller {
  /** It is null for the holder of the token, and for a reader on loopback. */
  readonly session: ConsoleSession | null
  readonly mayChange: boolean
}

export class ConsolePages implements ConsoleApi {
  readonly #node: ConsoleNode
  readonly #sessions: Sessions
  readonly #workspaces = new Workspaces()
  readonly #askRegistry: RegistryApi['get']
  #routes: ConsoleRoutes
  #loginsInFlight = 0

  constructor({ node, routes }: ConsoleStart, askRegistry: RegistryApi['get']) {
    this.#askRegistry = askRegistry
    this.#node = node
    this.#routes = routes
    this.#sessions = new Sessions(node.sessions)
  }

  setRoutes(routes: ConsoleRoutes): void {
    this.#routes = routes
  }

  async respond(request: ConsoleRequest): Promise<ConsoleResponse> {
    const { method, path, headers, body } = request
    const { pathname, searchParams } = new URL(path, 'http://console')
    const name = pathname.slice('/console/'.length)
    const session = this.#sessions.of(bearerOf(headers) ?? '', Date.now())
    const mayChange = session !== null || hasToken(headers, this.#node.token)
    const isDirect = !isProxied(request)
    // A proxy forwards any Host header. Without credentials its clients get only the page, which prompts for them.
    if (isDirect && !mayChange && !isForHost(headers, this.#node.hosts)) {
      return errorResponse(421, 'the console is not served under this name; a proxy must send X-Forwarded-For')
    }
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
      if (route === 'login') return isRead ? json(200, this.#methods()) : await this.#logIn(body)
      if (!mayChange && !(isRead && isDirect && this.#node.isOpen)) return errorResponse(401, this.#whyRefused(isRead))
      const caller = { session, mayChange }
      return await (isRead ? this.#show(route, new Query(searchParams), caller) : this.#change(route, body, caller))
    } catch (error) {
      if (session === null || !(error instanceof LoginError)) return responseToError(error)
      this.#logOut(session)
      return errorResponse(401, 'the broker no longer accepts the credentials of this session: log in again')
    }
  }

  #methods(): LoginMethods {
    return { methods: [...methodsOf(this.#routes.ofUsers), ...(this.#node.token === null ? [] : ['token' as const])] }
  }

  #whyRefused(isRead: boolean): string {
    if (this.#routes.ofUsers !== null) return 'authentication is required: there is no session, or it has ended'
    if (this.#node.token !== null) return 'authentication failed: the token is missing or wrong'
    const what = isRead ? 'authentication is required from this address' : 'changes require authentication'
    return `${what}, but millrace.http.token is not set`
  }

  async #logIn(body: string): Promise<ConsoleResponse> {
    const route = this.#routes.ofUsers
    if (route === null) throw new BadRequest('this node has no SASL listener, so it has no users')
    if (this.#loginsInFlight === LOGINS_AT_ONCE) return errorResponse(429, 'too many logins at once: try again')
    this.#loginsInFlight++
    try {
      const accepted = await logIn(route, new Body(body))
      if (accepted === null) return errorResponse(401, 'authentication failed: the broker rejects these credentials')
      const { user, credentials } = accepted
      return json(200, { user, ...this.#sessions.begin(user, credentials, Date.now()) } satisfies LoggedIn)
    } finally {
      this.#loginsInFlight--
    }
  }

  #logOut(session: ConsoleSession): void {
    this.#sessions.end(session)
    this.#workspaces.end(identityOf(session))
  }

  async #show(name: string, query: Query, { session, mayChange }: Caller): Promise<ConsoleResponse> {
    const { nodeId, token, hasRegistry } = this.#node
    if (name === 'access') {
      const access = { nodeId, hasToken: token !== null, mayChange, user: session?.user ?? null }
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

  async #change(name: string, body: string, { session }: Caller): Promise<ConsoleResponse> {
    if (name === 'logout') {
      if (session !== null) this.#logOut(session)
      return json(200, {})
    }
    const change = Object.hasOwn(CHANGES, name) ? CHANGES[name] : undefined
    if (change === undefined) return errorResponse(404, 'there is no such endpoint')
    const values = new Body(body)
    return this.#as(session, async ({ link, catalogue }) => {
      const { value, errors } = await change({ ...(await link.change()), registry: this.#registryOf(session) }, values)
      catalogue.forget()
      return errors.length > 0 ? responseToLines(errors) : json(200, value)
    })
  }

  #registryOf(session: ConsoleSession | null): RegistryLink | undefined {
    if (!this.#node.hasRegistry) return undefined
    return new RegistryLink(this.#askRegistry, session && authorizationOf(session.credentials))
  }

  async #as(
    session: ConsoleSession | null,
    action: (workspace: Workspace) => Promise<ConsoleResponse>,
  ): Promise<ConsoleResponse> {
    const { ofNode, ofUsers } = this.#routes
    if (session === null)
      return ofNode === null ? errorResponse(502, NO_OWN_LOGIN) : this.#workspaces.use('node', ofNode, action)
    const { address, tls } = ofUsers!
    return this.#workspaces.use(identityOf(session), { address, tls, login: session.credentials }, action)
  }
}

/** Each session has a workspace of its own, so that a new password does not keep an old one's session alive. */
function identityOf({ slot, expiresAtMs }: ConsoleSession): string {
  return `${slot} ${expiresAtMs}`
}
