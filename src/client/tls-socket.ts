// Starts TLS on a client's socket, and explains why a handshake has failed.
import { isIP, type Socket } from 'node:net'
import type { PeerCertificate, TLSSocket } from 'node:tls'
import { nodeTls, secureContextOf } from '../base/tls/node-tls.ts'
import type { ClientSecurity } from './security.ts'

const UNTRUSTED =
  "the broker's certificate is not from a trusted CA: trust the one that issued it (ssl.truststore.location, or tls.ca)"
const CLIENT_CERTIFICATE = '(ssl.keystore.location, or tls.cert and tls.key)'

/** The failures that another attempt would repeat, by the code of Node's error. */
const REJECTIONS: readonly (readonly [RegExp, string])[] = [
  [/^(DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|UNABLE_TO_(GET_ISSUER|VERIFY_LEAF).*)$/, UNTRUSTED],
  [/^CERT_(UNTRUSTED|SIGNATURE_FAILURE)$/, UNTRUSTED],
  [
    /^CERT_HAS_EXPIRED$/,
    "the broker's certificate or its authority has expired: renew it, or correct this host's clock",
  ],
  [/^CERT_NOT_YET_VALID$/, "the broker's certificate is not valid yet: compare the clocks of the two hosts"],
  [/^INVALID_(CA|PURPOSE)$/, "the broker's certificate is not valid for a TLS server"],
  [/ALERT_CERTIFICATE_REQUIRED$/, `the broker requires a client certificate ${CLIENT_CERTIFICATE}`],
  [/ALERT_CERTIFICATE_EXPIRED$/, "the client's certificate has expired: renew it"],
  [
    /ALERT_(UNKNOWN_CA|BAD_CERTIFICATE|CERTIFICATE_UNKNOWN|UNSUPPORTED_CERTIFICATE|DECRYPT_ERROR)$/,
    `the broker requires a client certificate from an authority that it trusts ${CLIENT_CERTIFICATE}`,
  ],
  [
    /ALERT_PROTOCOL_VERSION$|UNSUPPORTED_PROTOCOL$/,
    'the two sides have no TLS version in common (ssl.enabled.protocols)',
  ],
  [
    /ALERT_HANDSHAKE_FAILURE$/,
    `the broker refused the TLS handshake: it has no cipher suite in common, or requires a client certificate ${CLIENT_CERTIFICATE}`,
  ],
]

/**
 * `socket` is connected. The returned socket owns it, and emits `secureConnect` when the broker's certificate has been
 * verified.
 */
export function startTls(socket: Socket, host: string, tls: NonNullable<ClientSecurity['tls']>): TLSSocket {
  return nodeTls().connect({
    socket,
    host,
    // The server name is never an IP address, and has no final dot (RFC 6066).
    ...(isIP(host) === 0 && { servername: host.replace(/\.$/, '') }),
    secureContext: secureContextOf(tls),
    // Without this, NODE_TLS_REJECT_UNAUTHORIZED could switch the verification off.
    rejectUnauthorized: true,
    ...(!tls.checksHostName && { checkServerIdentity: () => undefined }),
    ...tls.forNode,
  })
}

/** Returns the cause and the remedy if one side has rejected the other, and null for any other error. */
export function rejectionOf(error: Error): string | null {
  const { code = '', host, cert } = error as { code?: string; host?: string; cert?: PeerCertificate }
  if (code !== 'ERR_TLS_CERT_ALTNAME_INVALID') return REJECTIONS.find(([codes]) => codes.test(code))?.[1] ?? null
  const names = printableText(cert?.subjectaltname ?? `${cert?.subject?.CN ?? 'no host'}`)
  return `the broker's certificate is for ${names}, not for ${host}: connect by one of its names, or issue one that has this name`
}

/** Bounds a text from the broker, and removes what could control a terminal or forge a line of a log. */
export function printableText(text: string): string {
  return text.slice(0, 300).replace(/\p{Cc}/gu, ' ')
}
