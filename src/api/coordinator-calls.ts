// Asks the coordinators of groups and of transactions, wherever they are, for a handler.
//
// A group belongs to the partition of __consumer_offsets that its id hashes to, and a transactional id to one of
// __transaction_state. The shard that owns the partition coordinates it.
import { forEachLimited } from '../lib/limited.ts'
import type { ErrorCode } from '../model/error-codes.ts'
import type { Codec } from '../wire/codec.ts'

const QUESTIONS_AT_ONCE = 64

/** The coordinator's response, or why there is none. */
export type CoordinatorAnswer<Response> =
  | { readonly response: Response; readonly error: null }
  | { readonly response: null; readonly error: ErrorCode }

/** Questions to the coordinators of one kind. */
export interface CoordinatorCalls {
  /** Asks the coordinator of that id. Never rejects; does not resolve if the connection goes while others are waited for. */
  ask<Request, Response>(
    codec: Codec<Request, Response>,
    id: string,
    request: Request,
  ): Promise<CoordinatorAnswer<Response>>
  /** Asks every coordinator: none while their topic is not there. */
  askAll<Request, Response>(
    codec: Codec<Request, Response>,
    request: Request,
  ): Promise<readonly CoordinatorAnswer<Response>[]>
}

/** Asks about each of many, a few at a time: a request may name more ids than messages should be under way. */
export async function askForEach<Item, Answer>(
  items: readonly Item[],
  ask: (item: Item) => Promise<Answer>,
): Promise<Answer[]> {
  const answers: Answer[] = new Array(items.length)
  await forEachLimited(items.entries(), QUESTIONS_AT_ONCE, async ([index, item]) => {
    answers[index] = await ask(item)
  })
  return answers
}
