// An authority and its certificates, made with openssl and keytool as Kafka's users make them: RSA keys in PEM, PKCS#12
// and JKS.
import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { runToEnd } from '../../../test/kit/run.ts'
import type { NodeSettings } from '../../../test/kit/settings.ts'

const PASSWORD = 'store-password'

export type StoreType = 'JKS' | 'PKCS12'

export class Stores {
  readonly #directory: string

  constructor(directory: string) {
    this.#directory = directory
  }

  /** The files of a certificate are NAME.pem, NAME.key, NAME.PKCS12 and NAME.JKS. */
  path(file: string): string {
    return join(this.#directory, file)
  }

  settings(store: 'keystore' | 'truststore', name: string, type: StoreType): NodeSettings {
    const prefix = `ssl.${store}`
    return {
      [`${prefix}.type`]: type,
      [`${prefix}.location`]: this.path(`${name}.${type}`),
      [`${prefix}.password`]: PASSWORD,
    }
  }

  fingerprintOf(name: string): string {
    return new X509Certificate(readFileSync(this.path(`${name}.pem`))).fingerprint256
  }

  /** Its name is `ca`, and its stores have no key. */
  async createAuthority(): Promise<void> {
    // Since 3.13, Python refuses an authority that does not name its key's usage.
    const fields = '-days 2 -subj /CN=authority -addext keyUsage=critical,keyCertSign'
    await this.#run(`openssl req -x509 -newkey rsa:2048 -nodes ${fields} -keyout ca.key -out ca.pem`)
    for (const type of ['JKS', 'PKCS12']) {
      await this.#run(
        `keytool -importcert -noprompt -file ca.pem -keystore ca.${type} -storetype ${type} -storepass ${PASSWORD}`,
      )
    }
  }

  async issue(name: string, commonName = name): Promise<void> {
    const extensions = '-addext subjectAltName=DNS:localhost,IP:127.0.0.1 -addext basicConstraints=CA:FALSE'
    const signed = `-CA ca.pem -CAkey ca.key -days 2 -subj /O=Example/CN=${commonName} ${extensions}`
    await this.#run(`openssl req -x509 -newkey rsa:2048 -nodes ${signed} -keyout ${name}.key -out ${name}.pem`)
    await this.#run(
      `openssl pkcs12 -export -in ${name}.pem -inkey ${name}.key -out ${name}.PKCS12 -passout pass:${PASSWORD}`,
    )
    const from = `-srckeystore ${name}.PKCS12 -srcstorepass ${PASSWORD}`
    await this.#run(
      `keytool -importkeystore ${from} -destkeystore ${name}.JKS -deststoretype JKS -deststorepass ${PASSWORD}`,
    )
  }

  #run(line: string): Promise<string> {
    return runToEnd(line.split(' '), { cwd: this.#directory })
  }
}
