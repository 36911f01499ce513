// Turns TLS settings into the options that OpenSSL gets. It reads the stores, synchronously.
import type { TlsSettings } from '../config/security/security-settings.ts'
import type { TlsOptions } from '../native/tls-contract.ts'
import { ciphersOf } from './ciphers.ts'
import { defaultAuthorities } from './default-authorities.ts'
import { secureContextOf } from './node-tls.ts'
import { describeStore, readKeystore, readTruststore } from './stores.ts'

/** Throws an error that names the setting. Options that it returns are ones that OpenSSL accepts. */
export function loadTlsOptions(settings: TlsSettings, side: 'server' | 'client'): TlsOptions {
  const { keystore, truststore, clientAuth } = settings
  const byDefault = () => (side === 'client' ? defaultAuthorities() : '')
  const options: TlsOptions = {
    ...(keystore === null ? { key: '', cert: '' } : readKeystore(keystore)),
    ca: truststore === null ? byDefault() : readTruststore(truststore),
    peerCertificate: side === 'client' ? 'required' : clientAuth,
    ...ciphersOf(settings),
  }
  try {
    secureContextOf(options)
  } catch (error) {
    const { reason, message } = error as Error & { reason?: string }
    const subject = keystore === null || /cipher/.test(message) ? 'ssl.cipher.suites' : describeStore(keystore)
    throw new Error(`${subject} is refused by OpenSSL: ${reason ?? message}`)
  }
  return options
}
