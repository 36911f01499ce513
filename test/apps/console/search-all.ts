// Searches a topic as the console's page does. One request works for a limited time, and may return only a part.
import { expect } from 'vitest'
import type { Message, Messages } from '../../../src/apps/console/records/responses.ts'

/** Follows the cursor to its end. `get` resolves to the response for a path of the console's API. */
export async function searchAll(get: (path: string) => Promise<Messages>, query: string) {
  const all = { messages: [] as Message[], covered: 0, problems: [] as string[] }
  for (let at: string | null = ''; at !== null;) {
    const found: Messages = await get(encodeURI(`messages?${query}&at=${at}`))
    expect(found).toMatchObject({ messages: expect.any(Array), ...(found.next === null && { remaining: 0 }) })
    all.messages.push(...found.messages)
    all.problems.push(...found.problems)
    all.covered += found.covered
    at = found.next
  }
  return all
}
