import { randomBytes } from 'node:crypto'
import { expect, test } from 'vitest'
import { SESSION_MS, Sessions } from '../../../src/apps/console/sessions.ts'

const NOW_MS = 1_700_000_000_000
const credentials = { mechanism: 'PLAIN', username: 'alice', password: 'her-own-password' } as const

const stateWith = (slots: number) => ({ key: randomBytes(32), slots: new SharedArrayBuffer(slots * 16) })
const loginOf = (user: string) => ({ user, credentials, proof: { logouts: 0 }, credentialsExpireAtMs: null })

test('a session outlives its thread, but not its time or its process', () => {
  const state = stateWith(4)
  const { token } = new Sessions(state).begin(loginOf('alice'), NOW_MS)
  expect(new Sessions(state).of(token, NOW_MS + SESSION_MS - 1)).toMatchObject({ user: 'alice', credentials })
  expect(new Sessions(state).of(token, NOW_MS + SESSION_MS)).toBeNull()
  expect(new Sessions({ ...state, key: randomBytes(32) }).of(token, NOW_MS)).toBeNull()
})

test('a token shows no password, and is void if any byte is changed or missing', () => {
  const sessions = new Sessions(stateWith(4))
  const bytes = Buffer.from(sessions.begin(loginOf('alice'), NOW_MS).token, 'base64url')
  expect(bytes.includes(credentials.password)).toBe(false)
  for (let at = 0; at < bytes.length; at++) {
    const changed = Buffer.from(bytes.map((byte, i) => (i === at ? byte ^ 1 : byte)))
    for (const each of [changed, bytes.subarray(0, at)])
      expect(sessions.of(each.toString('base64url'), NOW_MS)).toBeNull()
  }
})

test('a session that has ended stays ended when its slot is used again in the same millisecond', () => {
  const sessions = new Sessions(stateWith(1))
  const first = sessions.begin(loginOf('alice'), NOW_MS).token
  const ended = sessions.of(first, NOW_MS)!
  sessions.end(ended)
  const second = sessions.begin(loginOf('bob'), NOW_MS).token
  sessions.end(ended)
  expect([first, second].map((token) => sessions.of(token, NOW_MS)?.user)).toEqual([undefined, 'bob'])
})

test('one session too many ends the oldest', () => {
  const sessions = new Sessions(stateWith(2))
  const tokens = ['a', 'b', 'c'].map((user, i) => sessions.begin(loginOf(user), NOW_MS + i).token)
  expect(tokens.map((token) => sessions.of(token, NOW_MS)?.user)).toEqual([undefined, 'b', 'c'])
})

test("one user's logins end only that user's sessions, unless another has more", () => {
  const sessions = new Sessions(stateWith(4))
  const users = ['a', 'b', 'b', 'b', ...Array(50).fill('c')]
  const tokens = users.map((user, i) => sessions.begin(loginOf(user), NOW_MS + i).token)
  expect(tokens.flatMap((token) => sessions.of(token, NOW_MS)?.user ?? [])).toEqual(['a', 'b', 'c', 'c'])
})

test('a session ends with its access token', () => {
  const sessions = new Sessions(stateWith(4))
  const { token, expiresAtMs } = sessions.begin({ ...loginOf('alice'), credentialsExpireAtMs: NOW_MS + 5 }, NOW_MS)
  expect([expiresAtMs, sessions.of(token, NOW_MS + 4)?.user, sessions.of(token, NOW_MS + 5)]).toEqual([
    NOW_MS + 5,
    'alice',
    null,
  ])
})
