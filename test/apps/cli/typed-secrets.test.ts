// The command does not repeat a mistyped word that may be a secret.
import { expect, test } from 'vitest'
import { millraceCommand } from '../../kit/broker-process.ts'
import { run } from '../../kit/run.ts'

test.each([
  [['start', '--password=hush'], "unknown option '--password=(hidden)'"],
  [['start', '-o', 'ssl.key.password', 'hush'], '-o ssl.key.password is not key=value'],
  [['config', 'set', '--broker', '1', 'ssl.key.password=', 'hush'], 'It is not name=value'],
  [['config', 'set', '--broker', '1', 'ssl.key.password hush'], "'ssl.key.password…' is invalid"],
  [['status', '--bootstrap', 'SASL_SSL://alice:hush@127.0.0.1:1'], 'SASL_SSL://(hidden)@127.0.0.1:1 is not host:port'],
])('%j', async (words, message) => {
  const { code, stderr } = await run(millraceCommand(words))
  expect([code === 0, stderr]).toEqual([false, expect.stringContaining(message)])
  expect(stderr).not.toContain('hush')
})
