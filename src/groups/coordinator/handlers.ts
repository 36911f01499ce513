// A machine's request handlers by API key. This is where a request and its response get the types of their API.
import { assert } from '../../base/lib/assert.ts'
import type { Codec } from '../../base/wire/codec.ts'
import type { RequestEvent } from './contract.ts'

export class Handlers {
  readonly #byKey = new Map<number, (event: RequestEvent) => void>()

  on<Request, Response>(
    { key }: Codec<Request, Response>,
    handle: (event: RequestEvent<Request, Response>) => void,
  ): this {
    this.#byKey.set(key, handle as (event: RequestEvent) => void)
    return this
  }

  dispatch(event: RequestEvent): void {
    const handle = this.#byKey.get(event.apiKey)
    assert(handle !== undefined, 'the coordinator serves the API')
    handle(event)
  }
}
