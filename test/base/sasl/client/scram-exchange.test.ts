// The client's side of SCRAM, against the example of RFC 7677 and against servers that deviate from it.
import { expect, test } from 'vitest'
import { scramExchange } from '../../../../src/base/sasl/client/scram-exchange.ts'

const LOGIN = { mechanism: 'SCRAM-SHA-256', username: 'user', password: 'pencil' } as const
const CLIENT_NONCE = 'rOprNGfwEbeRWgbNEkqO'
const NONCE = `${CLIENT_NONCE}%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0`
const FIRST = `r=${NONCE},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096`
const FINAL = 'v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4='

/** Resolves to the client's messages, with `done` for its end. */
async function play(
  responses: readonly string[],
  login: Parameters<typeof scramExchange>[0] = LOGIN,
): Promise<string[]> {
  const exchange = scramExchange(login, CLIENT_NONCE)
  const steps = [await exchange.next()]
  for (const response of responses) steps.push(await exchange.next(Buffer.from(response)))
  return steps.map(({ done, value }) => (done ? 'done' : `${Buffer.from(value)}`))
}

test('the messages are those of the RFC', async () => {
  expect(await play([FIRST, FINAL])).toEqual([
    `n,,n=user,r=${CLIENT_NONCE}`,
    `c=biws,r=${NONCE},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=`,
    'done',
  ])
})

test('a name is escaped, and a delegation token is marked', async () => {
  expect(await play([], { ...LOGIN, username: 'a,b=c', isDelegationToken: true })).toEqual([
    `n,,n=a=2Cb=3Dc,r=${CLIENT_NONCE},tokenauth=true`,
  ])
})

test('a changed password is salted again', async () => {
  const login = { ...LOGIN, password: 'crayon' }
  await expect(play([FIRST, FINAL], login)).rejects.toThrow('signature is wrong')
  login.password = 'pencil'
  expect((await play([FIRST, FINAL], login)).at(-1)).toBe('done')
})

test.each([
  ['another nonce', [FIRST.replace('rOpr', 'rOps')], 'nonce does not extend'],
  ['no nonce of its own', [FIRST.replace(NONCE, CLIENT_NONCE)], 'nonce does not extend'],
  ['too few iterations', [FIRST.replace('4096', '4095')], 'asks for 4095 iterations'],
  ['too many iterations', [FIRST.replace('4096', '2000000000')], 'asks for 2000000000 iterations'],
  ['a mandatory extension', [`m=x,${FIRST}`], 'malformed'],
  ['a huge message', [`${FIRST},x=${'x'.repeat(5000)}`], 'bytes'],
  ['a wrong signature', [FIRST, FINAL.replace('6', '7')], 'signature is wrong'],
  ['no signature', [FIRST, ''], 'signature is wrong'],
  ['an error', [FIRST, 'e=invalid-proof'], 'reports invalid-proof'],
])('a server that sends %s is rejected', async (_, responses, reason) => {
  await expect(play(responses)).rejects.toThrow(reason)
})
