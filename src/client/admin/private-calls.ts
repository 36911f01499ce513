// Makes the calls of base/model/private-calls.ts.
import type { ArgumentOf, CallOutcome, PrivateMethod, ResultOfCall } from '../../base/model/private-calls.ts'
import { describeProducersApi } from '../../base/wire/generated/61-describe-producers.ts'
import { type Client, RefusedError } from '../client.ts'

/** Resolves to undefined if the broker does not know the method. Rejects with a RefusedError if it refuses the call. */
export async function callBroker<Method extends PrivateMethod>(
  broker: Client,
  method: Method,
  argument: ArgumentOf<Method>,
): Promise<ResultOfCall<Method> | undefined> {
  if (!broker.serves(describeProducersApi)) return undefined
  const call = Buffer.from(JSON.stringify({ method, argument }))
  const { callResult } = await broker.request(describeProducersApi, { topics: [], call })
  if (callResult === undefined) return undefined

  const { result, error }: CallOutcome<Method> = JSON.parse(Buffer.from(callResult).toString())
  if (error !== undefined) throw new RefusedError(error.code, error.message)
  return result
}
