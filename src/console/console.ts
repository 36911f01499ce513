// Authenticates and routes the console's HTTP requests.
//
//   /console/            the page                     open to anyone who can connect
//   /console/api/…       its data, as JSON            needs the token, except for direct requests to a loopback listener
//   POST …               changes                      needs the token
import type { ConsoleNode } from '../broker/http/console-thread.ts'
import { statusOf } from '../client/admin/health/health.ts'
import { RefusedError } from '../client/client.ts'
import { ConnectionError } from '../client/connection.ts'
import type { ConsoleRequest, ConsoleResponse } from '../observe/http.ts'
import { BrokerLink, type Link } from './broker-link.ts'
import { CHANGES } from './changes.ts'
import { groupOf, groupsOf } from './groups.ts'
import { hasToken, isForeign, isForHost, isProxied, SAFE_HEADERS } from './guard.ts'
import { loadOf } from './load.ts'
import { messageOf, messagesOf } from './messages.ts'
import { pageFile } from './page-files.ts'
import { BadRequest, Body, Query } from './query.ts'
import type { Access, ErrorResponse, Status } from './responses.ts'
import { TopicCatalogue } from './topic-catalogue.ts'
import { partitionsOf, TopicLists, topicConfigsOf } from './topics.ts'

const UNHEALTHY_MAX = 100
/** The overview's partitions are no older than this. */
const STATUS_AGE_MS_MAX = 250

type Endpoint = (link: Link, query: Query) => Promise<unknown>

export class ConsolePages {
  readonly #node: ConsoleNode
  readonly #link: BrokerLink
  readonly #catalogue = new TopicCatalogue()
  readonly #topics = new TopicLists(this.#catalogue)
  readonly #endpoints: Readonly<Record<string, Endpoint>> = {
    status: (link) => this.#status(link),
    topics: (link, query) => this.#topics.page(link, query),
    partitions: partitionsOf,
    configs: topicConfigsOf,
    messages: messagesOf,
    message: messageOf,
    groups: groupsOf,
    group: groupOf,
  }

  constructor(node: ConsoleNode) {
    this.#node = node
    this.#link = new BrokerLink(node.broker)
  }

  async respond(request: ConsoleRequest): Promise<ConsoleResponse> {
    const { method, path, headers, body } = request
    const { pathname, searchParams } = new URL(path, 'http://console')
    const name = pathname.slice('/console/'.length)
    const mayChange = hasToken(headers, this.#node.token)
    const isDirect = !isProxied(request)
    // A proxy forwards any Host header. Without the token its clients get only the page, which prompts for the token.
    if (isDirect && !mayChange && !isForHost(headers, this.#node.hosts)) {
      return errorResponse(421, 'the console is not served under this name; a proxy must send X-Forwarded-For')
    }
    const isRead = method === 'GET' || method === 'HEAD'
    if (!name.startsWith('api/')) {
      const file = isRead ? pageFile(name || 'index.html') : null
      return file === null ? errorResponse(404, 'there is no such page') : responseOf(200, file.type, file.text)
    }
    if (isForeign(headers)) return errorResponse(403, 'cross-site requests are not allowed')
    const route = name.slice('api/'.length)
    try {
      if (isRead) return await this.#show(route, new Query(searchParams), isDirect && this.#node.isOpen, mayChange)
      if (method === 'POST') return await this.#change(route, body, mayChange)
      return errorResponse(405, 'GET and POST only')
    } catch (error) {
      return responseToError(error)
    }
  }

  async #show(name: string, query: Query, isOpen: boolean, mayChange: boolean): Promise<ConsoleResponse> {
    const { nodeId, token } = this.#node
    if (!isOpen && !mayChange) {
      const message =
        token === null
          ? 'authentication is required from this address, but millrace.http.token is not set'
          : 'authentication failed: the token is missing or wrong'
      return errorResponse(401, message)
    }
    if (name === 'access') return json(200, { nodeId, hasToken: token !== null, mayChange } satisfies Access)
    if (name === 'load') return json(200, loadOf(this.#node))
    const endpoint = Object.hasOwn(this.#endpoints, name) ? this.#endpoints[name] : undefined
    if (endpoint === undefined) return errorResponse(404, 'there is no such endpoint')
    return json(200, await endpoint(await this.#link.view(), query))
  }

  async #status({ client, cluster }: Link): Promise<Status> {
    const status = await statusOf(client, cluster, () => this.#catalogue.read(client, STATUS_AGE_MS_MAX))
    return { ...status, lacking: status.lacking.slice(0, UNHEALTHY_MAX), lackingCount: status.lacking.length }
  }

  async #change(name: string, body: string, mayChange: boolean): Promise<ConsoleResponse> {
    if (!mayChange) {
      const isSet = this.#node.token !== null
      return errorResponse(
        401,
        isSet
          ? 'authentication failed: the token is missing or wrong'
          : 'changes require authentication, but millrace.http.token is not set',
      )
    }
    const change = Object.hasOwn(CHANGES, name) ? CHANGES[name] : undefined
    if (change === undefined) return errorResponse(404, 'there is no such endpoint')
    const values = new Body(body)
    const { value, errors } = await change(await this.#link.change(), values)
    this.#catalogue.forget()
    return errors.length > 0 ? errorResponse(409, errors.slice(0, 10).join('\n')) : json(200, value)
  }
}

function responseToError(error: unknown): ConsoleResponse {
  if (error instanceof BadRequest) return errorResponse(400, error.message)
  if (error instanceof RefusedError) return errorResponse(409, error.message)
  if (error instanceof ConnectionError) return errorResponse(502, error.message)
  throw error
}

function errorResponse(status: number, error: string): ConsoleResponse {
  return json(status, { error } satisfies ErrorResponse)
}

function json(status: number, value: unknown): ConsoleResponse {
  return responseOf(status, 'application/json; charset=utf-8', JSON.stringify(value))
}

function responseOf(status: number, type: string, body: string): ConsoleResponse {
  const headers = { ...SAFE_HEADERS, 'content-type': type, 'cache-control': 'no-store' }
  return { status, headers: status === 401 ? { ...headers, 'www-authenticate': 'Bearer' } : headers, body }
}
