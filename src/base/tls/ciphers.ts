// Translates the IANA names of cipher suites, which Java uses, into OpenSSL's.
import type { TlsSettings } from '../config/security/security-settings.ts'
import type { TlsOptions } from '../native/tls-contract.ts'

const SUITES_13 = ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256']
const DEFAULT_SUITES = [
  ...SUITES_13,
  ...['AES_128_GCM_SHA256', 'AES_256_GCM_SHA384', 'CHACHA20_POLY1305_SHA256'].flatMap((cipher) => [
    `TLS_ECDHE_ECDSA_WITH_${cipher}`,
    `TLS_ECDHE_RSA_WITH_${cipher}`,
  ]),
]
const SUITE_12 =
  /^TLS_(?:(ECDHE_ECDSA|ECDHE_RSA|DHE_RSA)|RSA)_WITH_(?:AES_(128|256)_(GCM|CBC)_(SHA|SHA256|SHA384)|CHACHA20_POLY1305_SHA256)$/
/** Java lists this signal among its suites. */
const NO_SUITE = 'TLS_EMPTY_RENEGOTIATION_INFO_SCSV'

/** A version is enabled only if the list has a suite for it. Throws an error that says what is wrong with the list. */
export function ciphersOf({
  protocols,
  cipherSuites,
}: TlsSettings): Pick<TlsOptions, 'minVersion' | 'maxVersion' | 'ciphers12' | 'ciphers13'> {
  const suites = cipherSuites.length === 0 ? DEFAULT_SUITES : cipherSuites.filter((suite) => suite !== NO_SUITE)
  const byVersion = {
    'TLSv1.2': suites.filter((suite) => !SUITES_13.includes(suite)).map(openSslName),
    'TLSv1.3': suites.filter((suite) => SUITES_13.includes(suite)),
  }
  const versions = protocols.filter((version) => byVersion[version].length > 0).sort()
  if (versions.length === 0)
    throw new Error(`ssl.cipher.suites has no suite for ${protocols.join(' or ')} of ssl.enabled.protocols`)
  const listOf = (version: keyof typeof byVersion) => (versions.includes(version) ? byVersion[version].join(':') : '')
  return {
    minVersion: versions[0]!,
    maxVersion: versions.at(-1)!,
    ciphers12: listOf('TLSv1.2'),
    ciphers13: listOf('TLSv1.3'),
  }
}

function openSslName(suite: string): string {
  const [whole, exchange, bits, mode, digest] = SUITE_12.exec(suite) ?? []
  if (whole === undefined) {
    throw new Error(
      `ssl.cipher.suites names ${JSON.stringify(suite.slice(0, 80))}, which millrace does not have: it has those with ECDHE, DHE or ` +
        `RSA, and AES or ChaCha20, by names such as ${DEFAULT_SUITES[0]} and ${DEFAULT_SUITES[4]}`,
    )
  }
  const cipher = bits === undefined ? 'CHACHA20-POLY1305' : `AES${bits}-${mode === 'GCM' ? 'GCM-' : ''}${digest}`
  return exchange === undefined ? cipher : `${exchange.replace('_', '-')}-${cipher}`
}
