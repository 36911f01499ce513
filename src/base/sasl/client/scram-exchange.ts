// The client's side of SCRAM (RFC 5802). The login is complete only when the server has proved that it knows the
// credential too.
import { randomBytes, timingSafeEqual } from 'node:crypto'
import type { LoginSettings } from '../../config/security/security-settings.ts'
import { ITERATIONS_MAX, ITERATIONS_MIN, type ScramMechanism, scramMechanism } from '../../model/scram.ts'
import { escapeName, hmacOf, keysOf, printable, RANDOM_BYTES, saltPassword, xor } from '../scram.ts'

type PasswordLogin = Extract<LoginSettings, { password: string }>

/** It says that the client has neither channel binding nor an authorization id. */
const GS2_HEADER = 'n,,'
const SERVER_FIRST = /^r=([\x21-\x2b\x2d-\x7e]+),s=([A-Za-z0-9+/]+={0,2}),i=(\d{1,10})(?:,|$)/
const SERVER_FINAL = /^v=([A-Za-z0-9+/]+={0,2})(?:,|$)/
const MESSAGE_BYTES_MAX = 4096

/** Each login's last salted password, with all that it was derived from. */
const salted = new WeakMap<PasswordLogin, { readonly inputs: string; readonly password: Promise<Buffer> }>()

export async function* scramExchange(
  login: PasswordLogin,
  clientNonce = printable(randomBytes(RANDOM_BYTES)),
): AsyncGenerator<Uint8Array, void, Uint8Array> {
  const mechanism = scramMechanism(login.mechanism)!
  const clientFirst = `n=${escapeName(login.username)},r=${clientNonce}${login.isDelegationToken ? ',tokenauth=true' : ''}`
  const serverFirst = textOf(yield Buffer.from(GS2_HEADER + clientFirst))
  const { nonce, salt, iterations } = challengeOf(serverFirst, clientNonce)

  const { clientKey, storedKey, serverKey } = keysOf(
    mechanism,
    await saltedPassword(login, mechanism, salt, iterations),
  )
  const clientFinal = `c=${Buffer.from(GS2_HEADER).toString('base64')},r=${nonce}`
  const transcript = `${clientFirst},${serverFirst},${clientFinal}`
  const proof = xor(clientKey, hmacOf(mechanism, storedKey, transcript))
  const serverFinal = textOf(yield Buffer.from(`${clientFinal},p=${proof.toString('base64')}`))
  checkSignature(serverFinal, hmacOf(mechanism, serverKey, transcript))
}

function textOf(message: Uint8Array): string {
  if (message.length > MESSAGE_BYTES_MAX) throw new Error(`the broker's SCRAM message has ${message.length} bytes`)
  const text = Buffer.from(message).toString()
  const [, error] = /^e=([\w-]{1,64})/.exec(text) ?? []
  if (error !== undefined) throw new Error(`the broker reports ${error}`)
  return text
}

function challengeOf(serverFirst: string, clientNonce: string) {
  const [, nonce, salt = '', count] = SERVER_FIRST.exec(serverFirst) ?? []
  if (nonce === undefined) throw new Error("the broker's first SCRAM message is malformed")
  if (!nonce.startsWith(clientNonce) || nonce === clientNonce) {
    throw new Error("the broker's nonce does not extend the client's")
  }
  // Too few iterations would make the proof cheap to crack, and too many would hold a thread for minutes.
  const iterations = Number(count)
  if (iterations < ITERATIONS_MIN || iterations > ITERATIONS_MAX) {
    throw new Error(`the broker asks for ${iterations} iterations, not ${ITERATIONS_MIN} to ${ITERATIONS_MAX}`)
  }
  return { nonce, salt, iterations }
}

function saltedPassword(login: PasswordLogin, mechanism: ScramMechanism, salt: string, iterations: number) {
  const inputs = [mechanism.name, salt, iterations, login.password].join()
  if (salted.get(login)?.inputs !== inputs) {
    const password = saltPassword(mechanism, login.password, Buffer.from(salt, 'base64'), iterations)
    salted.set(login, { inputs, password })
  }
  return salted.get(login)!.password
}

function checkSignature(serverFinal: string, expected: Buffer): void {
  const signature = Buffer.from(SERVER_FINAL.exec(serverFinal)?.[1] ?? '', 'base64')
  if (signature.length === expected.length && timingSafeEqual(signature, expected)) return
  throw new Error("the broker's signature is wrong: it does not know this user's credential, so it may be an impostor")
}
