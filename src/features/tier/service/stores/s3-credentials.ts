// Provides the keys that sign the requests to a bucket: those of the settings, or those of AWS's credential chain.
//
// Owner: the thread that opened the store.
//
// The chain renews only keys whose expiry it knows. Those of a credentials file have none, although an agent may
// replace them every hour. So a refusal by the store makes this class ask a new chain, which reads the files again.
import type { Credentials } from 'aws4'
import { ownRequire } from '../../../../base/lib/libraries.ts'
import { realClock } from '../../../../base/lib/real-env.ts'
import type { S3Settings } from '../../config/resolve-tier.ts'

/** A store that refuses every request costs the chain's sources one question in this time. It was chosen. */
const RENEWAL_INTERVAL_MS = 1000

type Provider = () => Promise<Credentials>

export class S3Credentials {
  readonly #settings: S3Settings
  #provider: Provider
  #renewal = Promise.resolve()
  #nextRenewalMs = 0

  constructor(settings: S3Settings) {
    this.#settings = settings
    this.#provider = providerOf(settings)
  }

  /** Rejects while the chain finds no keys. The next call asks it again. */
  current(): Promise<Credentials> {
    return this.#provider()
  }

  /** Resolves to whether there are other keys now than those that the store has refused. Never rejects. */
  async renew(refused: Credentials): Promise<boolean> {
    if (realClock.nowMs() >= this.#nextRenewalMs) {
      this.#nextRenewalMs = Number.POSITIVE_INFINITY
      this.#renewal = this.#replaceProvider()
    }
    await this.#renewal
    const { accessKeyId, secretAccessKey, sessionToken } = await this.current().catch(() => refused)
    return (
      accessKeyId !== refused.accessKeyId ||
      secretAccessKey !== refused.secretAccessKey ||
      sessionToken !== refused.sessionToken
    )
  }

  /** The old keys stay while the chain finds none, because the refusal may have concerned only one request. */
  async #replaceProvider(): Promise<void> {
    const provider = providerOf(this.#settings)
    if (await provider().catch(() => null)) this.#provider = provider
    this.#nextRenewalMs = realClock.nowMs() + RENEWAL_INTERVAL_MS
  }
}

function providerOf({ keys, region }: S3Settings): Provider {
  if (keys !== null) return async () => keys
  const require = ownRequire()
  // The SDK's own agent would reach STS without Node's proxy.
  const clientConfig = { region, requestHandler: { httpsAgent: require('node:https').globalAgent } }
  // The SDK would otherwise remember each file's content, or its absence, for as long as the thread runs.
  return require('@aws-sdk/credential-provider-node').defaultProvider({ clientConfig, ignoreCache: true })
}
