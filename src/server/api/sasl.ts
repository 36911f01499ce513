// SaslHandshake (key 17), versions 0-1, and SaslAuthenticate (key 36), versions 0-2. Both are steps of the connection's
// login (base/sasl/server/login.ts). On a listener without SASL they get ILLEGAL_SASL_STATE.
import { ILLEGAL_HANDSHAKE, ILLEGAL_TOKEN, type Login } from '../../base/sasl/server/login.ts'
import { type SaslHandshakeRequest, saslHandshakeCodec } from '../../base/wire/generated/17-sasl-handshake.ts'
import { type SaslAuthenticateRequest, saslAuthenticateCodec } from '../../base/wire/generated/36-sasl-authenticate.ts'
import { defineShardApi } from './define-api.ts'

/** The controller listener serves both with this context alone. */
interface LoginContext {
  readonly apiVersion: number
  readonly login: Login | null
}

export function shakeHands({ mechanism }: SaslHandshakeRequest, { login, apiVersion }: LoginContext) {
  return login?.handshake(mechanism, apiVersion) ?? ILLEGAL_HANDSHAKE
}

export function authenticate({ authBytes }: SaslAuthenticateRequest, { login }: LoginContext) {
  return login?.authenticate(authBytes) ?? ILLEGAL_TOKEN
}

export const saslHandshake = defineShardApi(saslHandshakeCodec, shakeHands)
export const saslAuthenticate = defineShardApi(saslAuthenticateCodec, authenticate)
