// Assembles the registry of one node, routes its requests, and gives each failure its response.
import type { ThreadCalls } from '../../base/lib/thread-calls.ts'
import type { SchemaId } from '../../base/wire/schema-id.ts'
import type { RegistryHost, RegistryResponse, RegistryStart } from './contract.ts'
import { SchemaError } from './format/schema.ts'
import { Access, type Rights } from './rest/access.ts'
import { Request } from './rest/request.ts'
import { ROUTES } from './rest/routes.ts'
import type { Service } from './rest/server.ts'
import { isChange, summarize } from './rest/summaries.ts'
import { SchemasTopic } from './schemas-topic.ts'
import { Code, RegistryError, refuse } from './state/errors.ts'
import { subjectToRead } from './state/lookups.ts'
import { live } from './state/state.ts'
import { Subjects } from './state/subjects.ts'
import { Store } from './store.ts'

/** A produce request waits this long for `_schemas`, and is then retried by its client. */
const VALIDATION_PATIENCE_MS = 1000

/** `URLPattern` resolves even escaped dot segments, and would take `/config/%2E` for the config of all subjects. */
const TABLE = Object.entries(ROUTES).map(([route, handle]) => {
  const [method, path = ''] = route.split(' ')
  return {
    method,
    isChange: isChange(route),
    pattern: new RegExp(`^(?:/contexts/(?<context>[^/]+))?${path.replace(/\/:(\w+)/g, '(?:/(?<$1>[^/]+))')}/?$`),
    handle,
  }
})

export class Registry implements Service {
  readonly access: Access
  readonly topic: SchemasTopic
  readonly #node: RegistryStart
  readonly #store: Store
  readonly #subjects: Subjects
  readonly #log: RegistryHost['log']
  readonly #audit: RegistryHost['audit']

  constructor(start: RegistryStart, host: Pick<ThreadCalls<RegistryHost>, 'call' | 'notify'>) {
    this.#node = start
    this.#log = host.notify.log
    this.#audit = host.notify.audit
    this.access = new Access(start, host.call)
    this.topic = new SchemasTopic(start.nodeId, start.broker, host.call.newTopic)
    this.#store = new Store(this.topic, this.#log, host.call.copiedEnd)
    this.#subjects = new Subjects(this.#store.state, start.compatibility)
    void this.#store.follow()
  }

  async respond(method: string, url: string, body: string, rights: Rights): Promise<RegistryResponse> {
    // A client whose URL ends with a slash may send two.
    const [path = '', query = ''] = url.replace(/^\/+/, '/').split(/\?(.*)/s)
    const routes = TABLE.filter(({ pattern }) => pattern.test(path))
    if (routes.length === 0) refuse(Code.NoRoute, 'HTTP 404 Not Found')
    const { pattern, handle, isChange } =
      routes.find((each) => each.method === method) ?? refuse(Code.BadMethod, 'HTTP 405 Method Not Allowed')
    const request = new Request(pattern.exec(path)!.groups ?? {}, query, body)
    const store = this.#store
    const call = { request, rights, node: this.#node, store, state: store.state, subjects: this.#subjects }
    const positionBefore = store.position
    try {
      const result = await handle(call)
      // Producers register their known schemas again at each start, which writes nothing.
      if (isChange && store.position !== positionBefore)
        this.#audit(rights.caller, summarize(method, path, request, 200, result))
      if (result === null) return { status: 204, body: '' }
      return { status: 200, body: typeof result === 'string' ? result : JSON.stringify(result) }
    } catch (error) {
      const response = this.responseTo(error)
      if (isChange || response.status === 403)
        this.#audit(rights.caller, summarize(method, path, request, response.status))
      return response
    }
  }

  responseTo = (error: unknown): RegistryResponse => {
    if (error instanceof RegistryError) return errorResponse(error.code, error.message)
    if (error instanceof SchemaError) return errorResponse(Code.BadSchema, `Invalid schema: ${error.message}`)
    this.#log('error', `a request has failed: ${(error as Error).stack}`)
    return errorResponse(Code.Internal, "The request has failed. The broker's log says why.")
  }

  onRefused = (address: string | undefined, reason: string): void =>
    this.#log('info', `${address} was refused: ${reason}`)

  async areRegistered(subject: string, ids: readonly SchemaId[]): Promise<boolean | null> {
    const store = this.#store
    const areKnown = () => {
      const versions = live(store.state.bySubject.of(subjectToRead(store.state, subject)))
      return ids.every((wanted) => versions.some(({ id, guid }) => id === wanted || guid === wanted))
    }
    return (store.isLoaded && areKnown()) || store.readToEnd(VALIDATION_PATIENCE_MS).then(areKnown, () => null)
  }
}

function errorResponse(code: number, message: string): RegistryResponse {
  return { status: Number(`${code}`.slice(0, 3)), body: JSON.stringify({ error_code: code, message }) }
}
