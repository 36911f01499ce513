// One client of a history: it plays a role on a connection of its own.
import { setTimeout as sleep } from 'node:timers/promises'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { brokerApis } from '../../../src/server/api/table.ts'
import { type Codec, loadCodecs, type Plain } from '../../base/wire/support/messages.ts'
import { type Client, ConnectionEnded } from '../../kit/client.ts'
import type { Random } from '../../kit/random.ts'
import { privateCall } from './private-calls.ts'
import { forEachScalar, requestOf } from './requests.ts'
import type { Role } from './roles.ts'
import { type Scene, UsualValues } from './usual-values.ts'

/** A join or a fetch may wait for as long as it says. The client gives up then, as one with a timeout does. */
const PATIENCE_MS = 1500
const RESPONSE_BYTES_MAX = 256 << 20
const ELSEWHERE: readonly number[] = [ErrorCode.NotCoordinator, ErrorCode.NotLeaderOrFollower]

const CODECS = new Map((await loadCodecs()).map((codec) => [codec.message.name, codec]))
const APIS = new Map(Array.from(brokerApis.all.values(), (api) => [api.name, api]))

export interface Stage extends Omit<Scene, 'embed'> {
  connect(nodeId: number, user: string): Promise<Client>
  /** `errors` are the codes in the response, or null if there was none. */
  onResult(api: string, errors: readonly number[] | null): Promise<void>
  onFault(description: string): void
}

export class User {
  readonly #role: Role
  readonly #stage: Stage
  readonly #random: Random
  readonly #values: UsualValues
  readonly #name: string
  /** One of this many requests has odd fields. A client with few gets farther into its protocol. */
  readonly #oddEvery: number
  #nodeIndex: number
  #client: Client | null = null

  constructor(role: Role, stage: Stage, random: Random) {
    this.#role = role
    this.#stage = stage
    this.#random = random
    this.#values = new UsualValues(role, { ...stage, embed: (name) => this.#embed(name) }, random)
    this.#oddEvery = random.oneOf([1, 2, 4, 8])
    // A guest has no right, so each of its requests is denied.
    this.#name = random.chance(15) ? 'guest' : role.user
    this.#nodeIndex = random.below(stage.nodeIds.length)
  }

  /** The second time it leaves requests out, so that groups and transactions are left in every state. */
  async play(): Promise<void> {
    const { apis } = this.#role
    const played = [...apis, ...apis.filter(() => this.#random.chance(2))]
    for (const api of played) await this.#ask(api)
    this.#client?.close()
  }

  async #ask(api: string): Promise<void> {
    const call = api === 'call' ? privateCall(this.#values.of, this.#random) : null
    const { name, minVersion, maxVersion } = APIS.get(call?.api ?? api)!
    const isLatest = call !== null || this.#random.chance(2)
    const version = isLatest ? maxVersion : minVersion + this.#random.below(maxVersion - minVersion + 1)
    const codec = CODECS.get(`${name}Request`)!
    const body = codec.encode(version, call?.request ?? this.#messageOf(codec, version))

    for (let attempt = 1; ; attempt++) {
      const response = await this.#send(name, version, body)
      const errors = response && errorsIn(response)
      if (errors?.some((error) => ELSEWHERE.includes(error)) && attempt < this.#stage.nodeIds.length) {
        this.#hangUp()
        this.#nodeIndex++
        continue
      }
      if (response !== null) this.#values.learn(name, response, errors!)
      return this.#stage.onResult(api, errors)
    }
  }

  /** Resolves to null if no response comes. A broker closes the connection of a request that it cannot decode. */
  async #send(name: string, version: number, body: Uint8Array): Promise<Plain | null> {
    const waiting = new AbortController()
    try {
      const response = this.#exchange(name, version, body)
      response.catch(() => undefined)
      const result = await Promise.race([response, sleep(PATIENCE_MS, null, { signal: waiting.signal })])
      if (result === null) this.#hangUp()
      return result
    } catch (error) {
      const isCutOff = error instanceof ConnectionEnded || 'syscall' in (error as Error)
      if (!isCutOff) this.#stage.onFault(`the response to ${name} v${version} cannot be read: ${error}`)
      this.#hangUp()
      return null
    } finally {
      waiting.abort()
    }
  }

  async #exchange(name: string, version: number, body: Uint8Array): Promise<Plain> {
    const { nodeIds } = this.#stage
    this.#client ??= await this.#stage.connect(nodeIds[this.#nodeIndex % nodeIds.length]!, this.#name)
    this.#client.clientId = this.#values.clientId
    const reader = await this.#client.request(APIS.get(name)!.key, version, (writer) => writer.writeRaw(body))
    const bytes = reader.bytes.subarray(reader.position, reader.end)
    return CODECS.get(`${name}Response`)!.decode(version, bytes, RESPONSE_BYTES_MAX)
  }

  #messageOf({ message }: Codec, version: number): Plain {
    const oddCount = this.#random.chance(this.#oddEvery) ? this.#random.oneOf([1, 1, 2, 3]) : 0
    return requestOf(message, version, this.#values.of, oddCount, this.#random)
  }

  #embed(name: string): string {
    const codec = CODECS.get(name)!
    const version = this.#random.below(codec.message.versions.to + 1)
    const body = codec.encode(version, this.#messageOf(codec, version))
    return Buffer.concat([Buffer.of(0, version), body]).toString('base64')
  }

  #hangUp(): void {
    this.#client?.close()
    this.#client = null
  }
}

function errorsIn(response: Plain): number[] {
  const errors = new Set<number>()
  forEachScalar(response, (name, value) => /errorCode$/i.test(name) && value !== 0 && errors.add(value as number))
  if (typeof response.callResult === 'string') {
    const { error } = JSON.parse(Buffer.from(response.callResult, 'base64').toString() || '{}')
    if (error !== undefined) errors.add(error.code)
  }
  return [...errors]
}
