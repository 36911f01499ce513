// The part of the native interface (contract.ts) that carries out TLS handshakes. The reactor takes a connection over
// afterwards.

/** The certificates and rules of one side of a connection. Plain data. */
export interface TlsOptions {
  /**
   * The unencrypted private key and its certificate chain, in PEM. Both are empty for a client without a certificate.
   */
  readonly key: string
  readonly cert: string
  /** The trusted certificates, in PEM. */
  readonly ca: string
  /** A certificate that the peer shows must be valid, unless this is `none`. */
  readonly peerCertificate: 'required' | 'requested' | 'none'
  readonly minVersion: 'TLSv1.2' | 'TLSv1.3'
  readonly maxVersion: 'TLSv1.2' | 'TLSv1.3'
  /** OpenSSL's names of the cipher suites of each version, best first, separated by colons. */
  readonly ciphers12: string
  readonly ciphers13: string
}

/**
 * Ends a handshake. After a success the callee owns `descriptor`, and passes it to `Reactor.add` with ADD_TLS or to
 * `Handshaker.discard`. `certificate` is the peer's, verified and in DER, if it has shown one. After a failure the
 * socket is closed, `descriptor` is -1, and `error` is the reason, or empty if the peer left without a word.
 */
export type OnHandshake = (ticket: number, descriptor: number, certificate: Uint8Array | null, error: string) => void

/**
 * Carries out handshakes on a thread of its own, a bounded number at a time. No session is resumed.
 *
 * Thread: the one that created it, which it does not keep alive. `ticket` is the caller's number for a handshake.
 */
export interface Handshaker {
  /** Sets the options of a slot for the handshakes that begin from now on. Throws if OpenSSL rejects them. */
  configure(slot: number, options: TlsOptions): void
  /** Takes ownership of an accepted socket, and plays the server. */
  accept(ticket: number, slot: number, descriptor: number): void
  /**
   * Connects to a numeric address, and plays the client. With `checksHost` the certificate must name `host`. Throws
   * `{ code, errno }`.
   */
  connect(ticket: number, slot: number, address: string, port: number, host: string, checksHost: boolean): void
  /** Closes a socket whose handshake has succeeded. */
  discard(descriptor: number): void
  /** Closes the sockets of the handshakes in flight. No more callbacks come. Safe to call twice. */
  close(): void
}
