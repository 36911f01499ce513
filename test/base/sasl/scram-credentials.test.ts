import { createHmac } from 'node:crypto'
import { expect, test } from 'vitest'
import { parseScramCredential } from '../../../src/base/sasl/scram-credentials.ts'

const noBytes = () => {
  throw new Error('the salt is given')
}
const parse = (text: string) => parseScramCredential(text, noBytes)
const reasonOf = (text: string) => {
  try {
    return parseScramCredential(text, (count) => new Uint8Array(count))
  } catch (error) {
    return (error as Error).message
  }
}

test('the keys are those of the example in RFC 7677', () => {
  const salt = 'W22ZaJ0SNY7soEsUEjb6gQ=='
  const { serverKey, ...user } = parse(`SCRAM-SHA-256=[name=user,password=pencil,salt=${salt}]`)
  expect(user).toMatchObject({ name: 'user', mechanism: 1, iterations: 4096 })
  const nonce = 'rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0'
  const message = `n=user,r=rOprNGfwEbeRWgbNEkqO,r=${nonce},s=${salt},i=4096,c=biws,r=${nonce}`
  const signature = createHmac('sha256', serverKey).update(message).digest('base64')
  expect(signature).toBe('6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=')
})

test('a salted password is used as it is, quoted or not', () => {
  const user = parse('SCRAM-SHA-512=[name="alice",iterations=8192,salt="N3E=",saltedpassword="YCE="]')
  expect(user).toMatchObject({ name: 'alice', mechanism: 2, iterations: 8192 })
  expect(Buffer.from(user.salt).toString('base64')).toBe('N3E=')
  expect(user.storedKey).toHaveLength(64)
})

test('a random salt of letters and digits is used if none is given', () => {
  const drawn = Buffer.alloc(24, 7)
  const user = parseScramCredential('SCRAM-SHA-256=[name=bob,password=p]', () => drawn)
  expect(`${user.salt}`).toBe(BigInt(`0x${drawn.toString('hex')}`).toString(36))
})

test('an error says what is wrong, and never includes the password', () => {
  const secret = 'hunter2'
  const wrong = [
    `name=a,password=${secret}`,
    `SCRAM-MD5=[name=a,password=${secret}]`,
    `SCRAM-SHA-256=[password=${secret}]`,
    `SCRAM-SHA-256=[name=a,password=${secret},iterations=10]`,
    `SCRAM-SHA-256=[name=a,password=x,${secret}]`,
    `SCRAM-SHA-256=[name=a,password=x,${secret}=1]`,
    `SCRAM-SHA-256=[name=a,password=${secret},salt=?]`,
    'SCRAM-SHA-256=[name=a]',
    'SCRAM-SHA-256=[name=a,saltedpassword=YCE=]',
  ]
  const reasons = wrong.map(reasonOf)
  expect(reasons).toEqual([
    'it is not MECHANISM=[name=…,password=…]',
    'SCRAM-MD5 is none of SCRAM-SHA-256, SCRAM-SHA-512',
    'it has no name',
    'iterations of a must be from 4096 to 16384',
    'it has a field without "=": a name or password cannot have a comma',
    'its field 3 is none of name, password, saltedpassword, salt, iterations',
    'its salt is not base64',
    'it has no password',
    'it has a saltedpassword and no salt',
  ])
  expect(reasons.join()).not.toContain(secret)
})
