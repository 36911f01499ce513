import { expect, test } from 'vitest'
import { hasToken } from '../../../src/base/http/bearer.ts'
import { isForeign, isForHost } from '../../../src/base/http/guards.ts'

test('a foreign name that resolves to loopback is rejected, whatever the port', () => {
  const hosts = ['localhost', '127.0.0.1', '[::1]']
  for (const host of ['localhost', 'LOCALHOST:9644', '127.0.0.1:1', '[::1]:9644']) {
    expect(isForHost({ host }, hosts), host).toBe(true)
  }
  for (const host of ['evil.example', 'localhost.evil.example:9644', '127.0.0.1.evil.example', '', '::1']) {
    expect(isForHost({ host }, hosts), host).toBe(false)
  }
  expect(isForHost({}, hosts)).toBe(false)
  expect(isForHost({ host: 'broker-1.example:9644' }, null)).toBe(true)
})

test('only the whole token counts, and none if none is set', () => {
  const bearer = (token: string) => ({ authorization: `Bearer ${token}` })
  expect(hasToken(bearer('sixteen-letters!'), 'sixteen-letters!')).toBe(true)
  expect(hasToken({ authorization: 'bearer sixteen-letters!' }, 'sixteen-letters!')).toBe(true)
  for (const wrong of ['sixteen-letters', 'sixteen-letters!!', 'Sixteen-letters!', 'null', '']) {
    expect(hasToken(bearer(wrong), 'sixteen-letters!'), wrong).toBe(false)
    expect(hasToken(bearer(wrong), null), wrong).toBe(false)
  }
  expect(hasToken({ authorization: 'Basic sixteen-letters!' }, 'sixteen-letters!')).toBe(false)
  expect(hasToken({}, 'sixteen-letters!')).toBe(false)
})

test('requests from other sites are recognized', () => {
  expect(isForeign({ 'sec-fetch-site': 'cross-site' })).toBe(true)
  expect(isForeign({ 'sec-fetch-site': 'same-site' })).toBe(true)
  expect(isForeign({ 'sec-fetch-site': 'same-origin' })).toBe(false)
  expect(isForeign({})).toBe(false)
})
