// Repeats the requests that a broker turns away while their quota is used up.
import { setTimeout } from '../base/lib/timers.ts'
import { ErrorCode } from '../base/model/error-codes.ts'
import type { FetchRequest } from '../base/wire/generated/01-fetch.ts'
import { fetch } from './apis.ts'
import { type Client, throwIfError } from './client.ts'
import { ConnectionError } from './connection.ts'

/** A budget may recover between a fetch and its response, which is then empty without a pause. */
const UNEXPLAINED_FETCHES_MAX = 3
const MUTATION_WAIT_MS_MIN = 10
/** The quota may be raised during a long pause. */
const MUTATION_WAIT_MS_MAX = 2000

/**
 * `request` has one partition and no session. Resolves to that partition's part of the response, whose error code the
 * caller checks. The broker itself delays each repetition.
 */
export async function fetchWithinQuota(client: Pick<Client, 'request'>, request: FetchRequest) {
  for (let unexplained = 0; unexplained < UNEXPLAINED_FETCHES_MAX;) {
    const { bytes, response } = await client.request(fetch, request)
    const { errorCode, responses, throttleTimeMs } = response
    throwIfError(errorCode)
    if (responses.count > 0) return { bytes, data: responses.at(0).partitions.at(0) }
    if (throttleTimeMs <= 0) unexplained++
  }
  throw new ConnectionError("the broker's Fetch response has no partition")
}

/**
 * Resolves to the result of each topic. The quota is the controller's (KIP-599), so a broker that forwards imposes no
 * pause itself.
 */
export async function mutateWithinQuota<Result extends { readonly name: string | null; readonly errorCode: number }>(
  names: readonly string[],
  send: (names: readonly string[]) => Promise<{ throttleTimeMs: number; results: readonly Result[] }>,
): Promise<Result[]> {
  const isRejected = ({ errorCode }: Result) => errorCode === ErrorCode.ThrottlingQuotaExceeded
  const done: Result[][] = []
  for (let left = names; ;) {
    const { throttleTimeMs, results } = await send(left)
    done.push(results.filter((result) => !isRejected(result)))
    left = results.filter(isRejected).map(({ name }) => name!)
    if (left.length === 0) return done.flat()
    const waitMs = Math.min(Math.max(throttleTimeMs, MUTATION_WAIT_MS_MIN), MUTATION_WAIT_MS_MAX)
    await new Promise((resolve) => setTimeout(resolve, waitMs))
  }
}
