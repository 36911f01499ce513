// Finds a cluster's schema registry, and sends it requests with the TLS settings and the login that the command has for
// the brokers.

import { type Command, InvalidArgumentError, Option } from 'commander'
import { formatAddress } from '../../../base/config/listeners.ts'
import { optionalConfigsOf } from '../../../client/admin/configs.ts'
import { ConnectionError } from '../../../client/connection.ts'
import { callRegistry, mayLogIn } from '../../../client/registry-http.ts'
import { NO_TIMEOUT } from '../../../client/routing/brokers.ts'
import { connectToAny } from '../../../client/routing/connections.ts'
import { type ClientSecurity, PLAINTEXT } from '../../../client/security.ts'
import type { GetSchema } from '../../../services/registry/record-codecs.ts'
import { Profile } from '../profile/profile.ts'
import { safe } from '../records/record-text.ts'
import { CLIENT, type RemoteOptions, usingCluster } from '../remote.ts'
import { InputError } from '../terminal.ts'

const LISTENER = 'millrace.schema.registry.listener'
const HTTPS = 'millrace.http.ssl'

export interface RegistryOptions extends RemoteOptions {
  readonly registry?: readonly URL[]
}

/** The registry has responded with an error. */
export class RegistryRefusal extends InputError {
  readonly code: number

  constructor(code: number, message: string) {
    super(`${safeLines(message)} (${code})`)
    this.code = code
  }
}

export function withRegistry(command: Command): Command {
  const description = 'the schema registry (default: schema.registry.url of the profile, or that of a broker)'
  return command.addOption(new Option('--registry <url,...>', description).argParser(parseUrls))
}

export class RegistryClient {
  readonly #options: RegistryOptions
  readonly #security: ClientSecurity
  #urls: Promise<readonly URL[]> | undefined

  constructor(options: RegistryOptions) {
    this.#options = options
    this.#security = options.bootstrap[0]!.security ?? PLAINTEXT
  }

  /** The next URL is tried if one cannot be reached. A deletion that may have arrived is not repeated. */
  async request<Result>(method: string, path: string, body?: object): Promise<Result> {
    this.#urls ??= this.#find()
    const failures: string[] = []
    for (const url of await this.#urls) {
      try {
        return await this.#send(url, method, path, body)
      } catch (error) {
        if (error instanceof InputError) throw error
        const { message, syscall } = error as NodeJS.ErrnoException
        failures.push(`the schema registry at ${url.origin} has failed: ${message}`)
        if (method === 'DELETE' && syscall !== 'connect') break
      }
    }
    throw new ConnectionError(safeLines(failures.join('\nmillrace: ')))
  }

  getSchema: GetSchema = (path) =>
    this.request<object>('GET', path).catch((error) =>
      error instanceof RegistryRefusal && /^40[34]\d\d/.test(`${error.code}`) ? error.message : Promise.reject(error),
    )

  async #send(url: URL, method: string, path: string, body: object | undefined) {
    if (!mayLogIn(url, this.#security))
      throw new InputError(
        `${url.origin} has no TLS, so it does not get the login: set ${HTTPS}, or write user:password@ into --registry`,
      )
    const { status, result } = await callRegistry(url, this.#security, method, path, body)
    if (status === 200) return result
    throw new RegistryRefusal(Number(result.error_code ?? status), String(result.message))
  }

  async #find(): Promise<readonly URL[]> {
    const { registry, commandConfig } = this.#options
    if (registry !== undefined) return registry
    const line = commandConfig === undefined ? undefined : new Profile(commandConfig, () => undefined).registry
    if (line === undefined) return this.#askBrokers()
    try {
      return parseUrls(line.text)
    } catch (error) {
      throw new InputError(`${line.source}: ${(error as Error).message}`)
    }
  }

  async #askBrokers(): Promise<URL[]> {
    const first = await connectToAny(this.#options.bootstrap, CLIENT)
    const urls = await usingCluster(first, NO_TIMEOUT, async (cluster) => {
      const found = new Map<number, URL>()
      await cluster.eachBroker(async (broker, nodeId) => {
        const [described] = await optionalConfigsOf(broker, [{ broker: `${nodeId}` }], [LISTENER, HTTPS])
        const setting = (key: string) => described?.configs.find(({ name }) => name === key)?.value ?? ''
        const port = Number(setting(LISTENER).split(':').at(-1))
        const address = formatAddress({ host: cluster.addresses.get(nodeId)!.host, port })
        if (port > 0) found.set(nodeId, new URL(`${setting(HTTPS) === 'true' ? 'https' : 'http'}://${address}`))
      })
      return cluster.brokerIds.flatMap((nodeId) => found.get(nodeId) ?? [])
    }).finally(() => first.close())
    if (urls.length > 0) return urls
    throw new InputError(`no broker shows this user a port in ${LISTENER}: name the schema registry with --registry`)
  }
}

/** Escapes what could control a terminal, and keeps the line ends. */
export function safeLines(text: string): string {
  return text.replace(/[^\n]+/g, (line) => safe(Buffer.from(line)))
}

/** A subject may have colons itself, so only a number or `latest` at the end is a version. */
export function splitVersion(text: string): { subject: string; version: string | undefined; path: string } {
  const [, subject = text, version] = /^(.+):(\d+|latest)$/s.exec(text) ?? []
  return { subject, version, path: `/subjects/${encodeURIComponent(subject)}` }
}

function parseUrls(text: string): URL[] {
  return text
    .replace(/,\s*$/, '')
    .split(',')
    .map((url) => {
      if (!/^\s*https?:\/\//i.test(url) || !URL.canParse(url))
        throw new InvalidArgumentError('It is not a list of http or https URLs.')
      return new URL(url)
    })
}
