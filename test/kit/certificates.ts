// An authority with throwaway keys, its PEM files, and the settings of secured brokers and of their clients.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { SecurityProtocol } from '../../src/base/config/listeners.ts'
import { LOGIN_MODULES, STANDARD_AUTHORIZER } from '../../src/base/config/security/classes.ts'
import type { SaslMechanism } from '../../src/base/config/security/security-settings.ts'
import { type CertificateRequest, createAuthority, type Issued, issueCertificate } from '../../src/base/tls/issue.ts'
import { removeDirectory, temporaryDirectory } from './directories.ts'
import type { NodeSettings } from './settings.ts'

/** The users of PLAIN, with their passwords. */
export const PASSWORDS = { admin: 'admin-secret', alice: 'alice-secret', bob: 'bob-secret' } as const

/**
 * Adds ACLs to a broker's settings. `admin` is a super user by password and by certificate, and so is the certificate
 * of the nodes.
 */
export const AUTHORIZER_SETTINGS: NodeSettings = {
  'authorizer.class.name': STANDARD_AUTHORIZER,
  'super.users': 'User:admin;User:CN=admin;User:CN=node',
}

export class TestAuthority {
  readonly directory = temporaryDirectory('certificates')
  readonly issuer: Issued
  /** The file with the authority's certificate. */
  readonly truststore: string
  #files = 0

  constructor(name = 'test authority') {
    this.issuer = createAuthority(name, 30)
    this.truststore = this.write(this.issuer.cert)
  }

  /** Issues a certificate for loopback, valid for a week. `keystore` is a file with the key and the certificate. */
  issue(subject: string, request: Partial<CertificateRequest> = {}): Issued & { readonly keystore: string } {
    const issued = issueCertificate(this.issuer, {
      subject,
      hosts: ['localhost', '127.0.0.1', '::1'],
      days: 7,
      ...request,
    })
    return { ...issued, keystore: this.write(issued.key + issued.cert) }
  }

  /** Returns the path of a new file with these contents. */
  write(contents: string | Uint8Array): string {
    const path = join(this.directory, `${++this.#files}.pem`)
    writeFileSync(path, contents, { mode: 0o600 })
    return path
  }

  /** Returns the `ssl.*` settings that trust this authority. With a subject they have a new certificate too. */
  storeSettings(subject?: string): NodeSettings {
    return {
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.location': this.truststore,
      ...(subject !== undefined && {
        'ssl.keystore.type': 'PEM',
        'ssl.keystore.location': this.issue(subject).keystore,
      }),
    }
  }

  /**
   * Returns the settings of a broker with one listener, which has the protocol's name. Its certificate is `CN=node`.
   * SASL has PLAIN with `PASSWORDS`, and both SCRAMs. Add `ssl.client.auth` for client certificates.
   */
  brokerSettings(protocol: SecurityProtocol): NodeSettings {
    return {
      listeners: `${protocol}://127.0.0.1:0`,
      ...(protocol.endsWith('SSL') && this.storeSettings('node')),
      ...(protocol.startsWith('SASL') && saslSettings(protocol)),
    }
  }

  /**
   * Returns a client.properties for such a broker. With SSL, `user` is the subject of a certificate; with SASL it logs
   * in by PLAIN.
   */
  clientSettings(protocol: SecurityProtocol, user?: keyof typeof PASSWORDS): NodeSettings {
    return {
      'security.protocol': protocol,
      ...(protocol.endsWith('SSL') && this.storeSettings(protocol === 'SSL' ? user : undefined)),
      ...(protocol.startsWith('SASL') && loginSettings('PLAIN', user ?? 'admin', PASSWORDS[user ?? 'admin'])),
    }
  }

  remove(): Promise<void> {
    return removeDirectory(this.directory)
  }
}

/** Returns the SASL settings of a listener. The nodes log in to each other as `admin`. */
export function saslSettings(listener: string): NodeSettings {
  const users = Object.entries(PASSWORDS).map(([name, password]) => `user_${name}="${password}"`)
  return {
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    [`listener.name.${listener.toLowerCase()}.plain.sasl.jaas.config`]: `${LOGIN_MODULES.PLAIN} required username="admin" password="${PASSWORDS.admin}" ${users.join(' ')};`,
  }
}

export function loginSettings(mechanism: SaslMechanism, username: string, password: string): NodeSettings {
  const options = `username=${JSON.stringify(username)} password=${JSON.stringify(password)}`
  return { 'sasl.mechanism': mechanism, 'sasl.jaas.config': `${LOGIN_MODULES[mechanism]} required ${options};` }
}
