// Validates the options of `connect`.

import { compress } from '../../base/compression/codecs.ts'
import { checkChoice, checkOptions, checkWholeNumber, type OptionKind } from '../../base/config/options.ts'
import { TIMER_MS_MAX } from '../../base/lib/timers.ts'
import { Codec, codecNamed } from '../../base/model/codec.ts'
import { Client, DEFAULT_OPTIONS } from '../../client/client.ts'
import type { Address } from '../../client/connection.ts'
import { secured } from '../../client/routing/connect.ts'
import {
  type ClientSecurity,
  type ClientTlsOptions,
  GIVEN_SECURITY,
  type PasswordLogin,
  securityOfOptions,
  type TokenLogin,
} from '../../client/security.ts'
import { RemoteLog } from './remote-log.ts'
import { Schemas } from './schemas.ts'

/** The options of `connect`. Only `bootstrap` is required. */
export interface ConnectOptions {
  /** Some of the brokers, each as `host:port`: in an array, or separated by commas. */
  readonly bootstrap: string | readonly string[]
  /** The client id, which logs and quotas go by. The default is `millrace`. */
  readonly clientId?: string | undefined
  /** Connects with TLS, and verifies the brokers' certificates. `true` trusts the authorities that Node trusts. */
  readonly tls?: boolean | ClientTlsOptions | undefined
  /** Logs in with SASL. */
  readonly sasl?: PasswordLogin | TokenLogin | undefined
  /** The codec of the batches that are sent; `none` by default. Consumers read all of them. */
  readonly compression?: 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd' | undefined
  /**
   * The URLs of a schema registry. It gets the same TLS settings and login, unless a URL has its own user and password.
   */
  readonly registry?: string | readonly string[] | undefined
  /** The memory for unacknowledged and for fetched records, half each. The default is 128 MiB. */
  readonly memoryBytes?: number | undefined
  /** A record fails when its partition has acknowledged nothing for this long. The default is two minutes. */
  readonly sendTimeoutMs?: number | undefined
  /** `connect` tries for this long while no broker responds; 15 s by default. With 0 it tries once. */
  readonly connectTimeoutMs?: number | undefined
  /** Gets a line for each lasting retry, failed handler, and loss of records. The default is `process.emitWarning`. */
  readonly onNotice?: ((message: string) => void) | undefined
}

const OPTIONS: Record<keyof ConnectOptions, readonly OptionKind[] | null> = {
  bootstrap: null,
  clientId: ['string'],
  tls: ['boolean', 'object'],
  sasl: ['object'],
  compression: null,
  registry: null,
  memoryBytes: null,
  sendTimeoutMs: null,
  connectTimeoutMs: null,
  onNotice: ['function'],
}

/** @internal */
export const SEND_TIMEOUT_MS = 120_000
/** A broker that starts beside the program is up sooner, and one attempt at a host that hangs ends sooner too. */
const CONNECT_TIMEOUT_MS = 15_000

/**
 * Connects to a cluster of millrace or Apache Kafka.
 *
 * Rejects with a `ConnectionError` if no bootstrap broker responds within `connectTimeoutMs`, or at once with an
 * `AuthenticationError`. From then on it reconnects by itself.
 */
export async function connect(options: ConnectOptions): Promise<RemoteLog> {
  const log = remoteLogOf(options)
  try {
    await log.reach(options.connectTimeoutMs ?? CONNECT_TIMEOUT_MS)
    return log
  } catch (error) {
    await log.close()
    throw error
  }
}

/** @internal It connects when it is first used. */
export function remoteLogOf(options: ConnectOptions, resendsAfterExit = false): RemoteLog {
  checkOptions('connect', options, OPTIONS)
  const { clientId = DEFAULT_OPTIONS.clientId, compression = 'none', memoryBytes = 128 << 20 } = options
  const { sendTimeoutMs = SEND_TIMEOUT_MS, registry = [], onNotice } = options
  checkChoice('compression', compression, ['none', 'gzip', 'snappy', 'lz4', 'zstd'])
  checkWholeNumber('memoryBytes', memoryBytes, 8 << 20, 2 ** 40)
  checkWholeNumber('sendTimeoutMs', sendTimeoutMs, 1, TIMER_MS_MAX)
  checkWholeNumber('connectTimeoutMs', options.connectTimeoutMs ?? 0, 0, TIMER_MS_MAX)
  const given = (options as { [GIVEN_SECURITY]?: ClientSecurity })[GIVEN_SECURITY]
  const security = given ?? securityOfOptions(options.tls, options.sasl)
  const bootstrap = listIn('bootstrap', options.bootstrap).map((text) => secured(addressOf(text), security))
  if (bootstrap.length === 0) throw new TypeError('bootstrap names no broker')
  const codec = codecNamed(compression) ?? Codec.None
  // A codec's library that cannot be loaded fails here, and not with a batch.
  if (codec !== Codec.None) compress(codec, new Uint8Array(64))
  const schemas = new Schemas(listIn('registry', registry), security)
  return new RemoteLog({
    bootstrap,
    dial: Client.connect,
    clientId,
    schemas,
    memoryBytes,
    sendTimeoutMs,
    codec,
    onNotice,
    resendsAfterExit,
  })
}

/** @internal */
export function listIn(name: string, given: string | readonly string[]): string[] {
  const all = [given].flat()
  if (all.some((each) => typeof each !== 'string')) throw new TypeError(`${name} is a string, or an array of strings`)
  return all.flatMap((each) => each.split(/[\s,]+/)).filter((each) => each !== '')
}

/** A scheme is refused, because `SSL://` would promise what only `tls` gives. */
function addressOf(text: string): Address {
  const [, address, name, port] = /^(?:\[([^\]]+)\]|([^:/[\]]+)):(\d{1,5})$/.exec(text) ?? []
  if (!(Number(port) >= 1 && Number(port) <= 65_535))
    throw new TypeError(`bootstrap has '${text}', which is not host:port`)
  return { host: (address ?? name)!, port: Number(port) }
}
