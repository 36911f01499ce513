// One request's way to the node's schema registry, which judges it as the request's user.

import { ErrorCode } from '../../base/model/error-codes.ts'
import { RefusedError } from '../../client/client.ts'
import { ConnectionError } from '../../client/connection.ts'
import type { RegistryApi } from '../../services/registry/contract.ts'
import type { RecordCodecs } from '../../services/registry/record-codecs.ts'
import { BadRequest } from './query.ts'

export class RegistryLink {
  readonly #get: RegistryApi['get']
  readonly #authorization: string | null
  #codecs: Promise<RecordCodecs> | undefined
  /** After one failure of the registry, the request's other records do not wait for it. */
  #failure: string | undefined

  constructor(get: RegistryApi['get'], authorization: string | null) {
    this.#get = get
    this.#authorization = authorization
  }

  async get<Result>(path: string): Promise<Result> {
    const { status, body } = await this.#get(path, this.#authorization)
    const result = JSON.parse(body)
    if (status === 200) return result
    if (status === 403) throw new RefusedError(ErrorCode.TopicAuthorizationFailed, result.message)
    if (status === 404 || status === 422) throw new BadRequest(result.message)
    this.#failure = result.message
    throw new ConnectionError(result.message)
  }

  has(path: string): Promise<boolean> {
    return this.get(path).then(
      () => true,
      (error) => (error instanceof BadRequest ? false : Promise.reject(error)),
    )
  }

  codecs(): Promise<RecordCodecs> {
    const getSchema = async (path: string) =>
      this.#failure ?? this.get<object>(path).catch(({ message }: Error) => message)
    this.#codecs ??= import('../../services/registry/record-codecs.ts').then(
      ({ RecordCodecs }) => new RecordCodecs(getSchema),
    )
    return this.#codecs
  }
}
