// Runs the command against a SASL_SSL listener as the users of `PASSWORDS`, and gives them exactly the named rights.
import { expect } from 'vitest'
import { type Acl, PatternType, Permission, ResourceType } from '../../../../src/base/model/acl.ts'
import { EVERY_ACL, OPERATIONS } from '../../../../src/client/admin/acls.ts'
import { createAcls, deleteAcls } from '../../../../src/client/apis.ts'
import type { Client } from '../../../../src/client/client.ts'
import { connect } from '../../../kit/admin.ts'
import { PASSWORDS, type TestAuthority } from '../../../kit/certificates.ts'
import { aclOf } from '../../../kit/security.ts'
import { propertiesOf } from '../../../kit/settings.ts'
import { millrace } from '../millrace.ts'

type User = keyof typeof PASSWORDS

const TYPES: Readonly<Record<string, number>> = {
  topic: ResourceType.Topic,
  group: ResourceType.Group,
  cluster: ResourceType.Cluster,
  transaction: ResourceType.TransactionalId,
}

export class Users {
  readonly #port: number
  readonly #authority: TestAuthority

  constructor(port: number, authority: TestAuthority) {
    this.#port = port
    this.#authority = authority
  }

  async run(user: User, line: string, input = ''): Promise<string> {
    const file = this.#authority.write(propertiesOf(this.#authority.clientSettings('SASL_SSL', user)).join('\n'))
    return (await millrace(`${line} --command-config ${file}`, `127.0.0.1:${this.#port}`, { input: [input] })).join(
      '\n',
    )
  }

  /** Runs the commands as the super user. `produce` gets the record `a`. */
  async prepare(...lines: string[]): Promise<void> {
    for (const line of lines) expect(await this.run('admin', line, 'a\n'), line).toMatch(/^exit 0/)
  }

  connect(username: User): Promise<Client> {
    const sasl = { mechanism: 'PLAIN', username, password: PASSWORDS[username] } as const
    return connect({ port: this.#port }, { tls: { ca: this.#authority.issuer.cert }, sasl })
  }

  /** Replaces the user's ACLs. A right reads `Alter cluster`, `Read topic shop.*` or `deny All group billing`. */
  async give(user: User, ...rights: string[]): Promise<void> {
    const creations = rights
      .map((right) => aclFrom(user, right))
      .map((acl) => ({ ...acl, resourcePatternType: acl.patternType }))
    const admin = await this.connect('admin')
    try {
      await admin.request(deleteAcls, { filters: [{ ...EVERY_ACL, principalFilter: `User:${user}` }] })
      const { results } = await admin.request(createAcls, { creations })
      expect(results.filter(({ errorCode }) => errorCode !== 0)).toEqual([])
    } finally {
      admin.close()
    }
  }
}

function aclFrom(user: User, right: string): Acl {
  const [operation, type, name = 'kafka-cluster'] = right.replace('deny ', '').split(' ')
  const isPrefix = /.\*$/.test(name)
  return aclOf(user, OPERATIONS[operation!]!, TYPES[type!]!, isPrefix ? name.slice(0, -1) : name, {
    patternType: isPrefix ? PatternType.Prefixed : PatternType.Literal,
    permissionType: right.startsWith('deny ') ? Permission.Deny : Permission.Allow,
  })
}
