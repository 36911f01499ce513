// The folder that `millrace tls init` makes: an authority, a subfolder for each node, and the files of clients.
//
//   ca.key, ca.pem                                  the authority
//   node-1/server.properties, node.pem, ca.pem      all that node 1 needs
//   admin.properties, admin.pem                     a client with a certificate; the first file has the second in it
//   client.properties                               a client that only lacks its SCRAM login
//
// Invariants: only `renew` replaces a file, and it does so atomically. Only its owner can read a file, unless that is a
// certificate.
import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { decodeProperties, parseProperties } from '../../../base/config/properties.ts'
import { DAY_MS } from '../../../base/lib/units.ts'
import { createAuthority, type Issued, issueCertificate } from '../../../base/tls/issue.ts'
import { InputError } from '../terminal.ts'
import {
  ADMIN_NAME,
  AUTHORITY_FILE,
  addressesOf,
  folderOf,
  KEYSTORE_FILE,
  NODE_NAME,
  type NodePlan,
  ownSettings,
  serverProperties,
} from './node-settings.ts'
import { formatProperties, replaceProperties, type Setting } from './properties-text.ts'

export const DAYS = 365
export const AUTHORITY_DAYS = 3650
export const ADMIN_FILE = `${ADMIN_NAME}.properties`
export const CLIENT_FILE = 'client.properties'
export const SETTINGS_FILE = 'server.properties'
const AUTHORITY_KEY_FILE = 'ca.key'
const STATE_SECRET_BYTES = 32
const NODE_FOLDER = /^node-(\d{1,9})$/

/** The contents of files, by their paths in the folder. */
type Files = Record<string, string>

export class TlsFolder {
  readonly #path: string
  readonly #days: number
  readonly #authority: Issued
  /** The files that have been written, with the folder's path. */
  readonly written: string[] = []

  /** `days` is the lifetime of the certificates that the authority issues. */
  static create(path: string, nodes: readonly NodePlan[], days: number): TlsFolder {
    const folder = new TlsFolder(path, days, createAuthority('millrace authority', AUTHORITY_DAYS))
    const { key, cert } = folder.#authority
    const files: Files = { [AUTHORITY_KEY_FILE]: key, [AUTHORITY_FILE]: cert }
    const stateSecret = randomBytes(STATE_SECRET_BYTES).toString('base64url')
    for (const node of nodes)
      Object.assign(files, folder.#nodeFiles(node.id, node.names, serverProperties(node, nodes, stateSecret)))
    files[CLIENT_FILE] = formatProperties(folder.#connecting(addressesOf(nodes, 'clients'), 'SASL_SSL'))
    folder.#add({ ...files, ...folder.#clientFiles(ADMIN_NAME, addressesOf(nodes, 'internal')) })
    return folder
  }

  static open(path: string, days: number): TlsFolder {
    if (!existsSync(join(path, AUTHORITY_KEY_FILE))) {
      throw new InputError(`${path} has no ${AUTHORITY_KEY_FILE}: name the folder of \`millrace tls init\` with --dir`)
    }
    const key = readText(join(path, AUTHORITY_KEY_FILE))
    const certificate = readCertificate(join(path, AUTHORITY_FILE))
    if (!isKeyOf(certificate, key))
      throw new InputError(`${join(path, AUTHORITY_KEY_FILE)} is not the unencrypted key of ${AUTHORITY_FILE}`)
    const daysLeft = Math.floor((Date.parse(certificate.validTo) - Date.now()) / DAY_MS)
    if (days > daysLeft)
      throw new InputError(`the authority is valid until ${certificate.validTo}: no certificate can have ${days} days`)
    return new TlsFolder(path, days, { key, cert: certificate.toString() })
  }

  private constructor(path: string, days: number, authority: Issued) {
    this.#path = path
    this.#days = days
    this.#authority = authority
  }

  get nodeIds(): number[] {
    const ids = readdirSync(this.#path).map((name) => Number(NODE_FOLDER.exec(name)?.[1]))
    return ids.filter(Number.isInteger).sort((a, b) => a - b)
  }

  /** Adds a broker with the settings and the ports of the last node. Returns its id. */
  addNode(names: readonly string[]): number {
    const last = this.nodeIds.at(-1) ?? 1
    const model = join(folderOf(last), SETTINGS_FILE)
    const advertised = this.#setting(model, 'advertised.listeners')
    const portOf = (name: string) => Number(new RegExp(`${name}://[^,]*:(\\d+)`).exec(advertised)?.[1])
    const ports = { clients: portOf('CLIENTS'), controller: 0, internal: portOf('INTERNAL') }
    if (Number.isNaN(ports.clients + ports.internal))
      throw new InputError(`${this.#pathOf(model)} no longer advertises CLIENTS and INTERNAL`)
    const own = ownSettings({ id: last + 1, names, ports, isController: false })
    this.#add(
      this.#nodeFiles(last + 1, names, this.#edited(model, [...own, ['controller.quorum.auto.join.enable', 'false']])),
    )
    return last + 1
  }

  addClient(name: string): void {
    if (name === NODE_NAME || NODE_FOLDER.test(name)) throw new InputError(`${name} is a name for nodes`)
    this.#add(this.#clientFiles(name, this.#setting(ADMIN_FILE, 'bootstrap.servers')))
  }

  /** Each name is a node's folder, or a client. It gets a new key, and keeps its subject and its hosts. */
  renew(names: readonly string[]): void {
    const files: Files = Object.assign({}, ...names.map((name) => this.#renewed(name)))
    for (const [name, text] of Object.entries(files)) {
      const path = this.#pathOf(name)
      const next = this.#pathOf(`${name}.tmp`)
      rmSync(next, { force: true })
      writeNew(next, text)
      renameSync(next, path)
      this.written.push(path)
    }
  }

  #renewed(name: string): Files {
    const file = NODE_FOLDER.test(name) ? join(name, KEYSTORE_FILE) : `${name}.pem`
    const { ca: isAuthority, subjectAltName = '' } = readCertificate(this.#pathOf(file))
    if (isAuthority) throw new InputError(`${this.#pathOf(file)} is the authority, which cannot be renewed`)
    const hosts = Array.from(subjectAltName.matchAll(/(?:DNS|IP Address):([^,]+)/g), ([, host]) => host!)
    if (NODE_FOLDER.test(name)) return { [file]: pemOf(this.#issue(NODE_NAME, hosts)) }
    const pair = this.#issue(name, [])
    return { [file]: pemOf(pair), [`${name}.properties`]: this.#edited(`${name}.properties`, keystoreOf(pair)) }
  }

  #nodeFiles(id: number, names: readonly string[], settings: string): Files {
    return {
      [join(folderOf(id), SETTINGS_FILE)]: settings,
      [join(folderOf(id), KEYSTORE_FILE)]: pemOf(this.#issue(NODE_NAME, names)),
      [join(folderOf(id), AUTHORITY_FILE)]: this.#authority.cert,
    }
  }

  #clientFiles(name: string, servers: string): Files {
    const pair = this.#issue(name, [])
    const settings: Setting[] = [...this.#connecting(servers, 'SSL'), ['ssl.keystore.type', 'PEM'], ...keystoreOf(pair)]
    return { [`${name}.properties`]: formatProperties(settings), [`${name}.pem`]: pemOf(pair) }
  }

  /** A client's file has its certificates in it, so it works wherever it is copied. */
  #connecting(servers: string, protocol: string): Setting[] {
    return [
      ['bootstrap.servers', servers],
      ['security.protocol', protocol],
      ['ssl.truststore.type', 'PEM'],
      ['ssl.truststore.certificates', this.#authority.cert],
    ]
  }

  #issue(name: string, hosts: readonly string[]): Issued {
    return issueCertificate(this.#authority, { subject: `CN=${name}`, hosts, days: this.#days })
  }

  /** Writes none of the files if one of them exists. */
  #add(files: Files): void {
    const taken = Object.keys(files).find((name) => existsSync(this.#pathOf(name)))
    if (taken !== undefined) throw new InputError(`${this.#pathOf(taken)} exists, and nothing is overwritten`)
    for (const [name, text] of Object.entries(files)) {
      writeNew(this.#pathOf(name), text)
      this.written.push(this.#pathOf(name))
    }
  }

  #setting(file: string, name: string): string {
    const value = parseProperties(readText(this.#pathOf(file), decodeProperties)).findLast(
      ({ key }) => key === name,
    )?.value
    if (value === undefined) throw new InputError(`${this.#pathOf(file)} has no ${name}`)
    return value
  }

  #edited(file: string, settings: readonly Setting[]): string {
    const text = replaceProperties(readText(this.#pathOf(file)), settings)
    if (text !== null) return text
    throw new InputError(
      `${this.#pathOf(file)} must have one line for each of ${settings.map(([key]) => key).join(', ')}`,
    )
  }

  #pathOf(name: string): string {
    return join(this.#path, name)
  }
}

function pemOf({ key, cert }: Issued): string {
  return `${key.trim()}\n${cert.trim()}\n`
}

function keystoreOf({ key, cert }: Issued): Setting[] {
  return [
    ['ssl.keystore.key', key],
    ['ssl.keystore.certificate.chain', cert],
  ]
}

function isKeyOf(certificate: X509Certificate, key: string): boolean {
  try {
    return certificate.checkPrivateKey(createPrivateKey({ key, passphrase: '' }))
  } catch {
    return false
  }
}

function readCertificate(path: string): X509Certificate {
  const text = readText(path)
  return explaining(`${path} has no certificate`, () => new X509Certificate(text))
}

/** PEM is ASCII, and the text around its blocks may be anything. */
function readText(path: string, decode = (bytes: Buffer) => new TextDecoder().decode(bytes)): string {
  return explaining(`${path} cannot be read`, () => decode(readFileSync(path)))
}

function writeNew(path: string, text: string): void {
  explaining(`${path} cannot be written`, () => {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
    writeFileSync(path, text, { flag: 'wx', mode: path.endsWith(`/${AUTHORITY_FILE}`) ? 0o644 : 0o600, flush: true })
  })
}

function explaining<Value>(failure: string, action: () => Value): Value {
  try {
    return action()
  } catch (error) {
    throw new InputError(`${failure}: ${(error as NodeJS.ErrnoException).code}`)
  }
}
