// Three nodes with SASL_SSL and an authorizer, each with its console over HTTPS. `admin` is a super user, and `alice`
// and `bob` have no rights until they are given some.

import type { Acl } from '../../../src/base/model/acl.ts'
import { ANY } from '../../../src/base/model/acl.ts'
import { describeAcls } from '../../../src/client/apis.ts'
import { AUTHORIZER_SETTINGS, PASSWORDS, saslSettings, TestAuthority } from '../../kit/certificates.ts'
import { Client } from '../../kit/client.ts'
import { Cluster } from '../../kit/cluster.ts'
import { freePort } from '../../kit/ports.ts'
import { createAcls, logIn } from '../../kit/security.ts'
import { type NodeSettings, QUICK_SETTINGS } from '../../kit/settings.ts'
import { until } from '../../kit/until.ts'

const ADMIN = { mechanism: 'PLAIN', username: 'admin', password: PASSWORDS.admin } as const

/** `connect` and `withClient` log in as `admin`. */
export class SecuredCluster extends Cluster {
  readonly authority: TestAuthority
  readonly #httpPorts = new Map<number, number>()

  constructor(directory: string, settings: NodeSettings = {}) {
    const authority = new TestAuthority()
    super(directory, {
      client: { tls: { ca: authority.issuer.cert }, sasl: ADMIN },
      settings: {
        ...QUICK_SETTINGS,
        ...AUTHORIZER_SETTINGS,
        ...authority.storeSettings('node'),
        ...saslSettings('PLAINTEXT'),
        ...saslSettings('CONTROLLER'),
        'listener.security.protocol.map': 'PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL',
        'inter.broker.listener.name': 'PLAINTEXT',
        'offsets.topic.replication.factor': 3,
        'millrace.http.ssl': true,
        ...settings,
      },
    })
    this.authority = authority
  }

  readonly httpPortOf = (id: number) => this.#httpPorts.get(id)!
  readonly consoleOf = (id: number) => `https://127.0.0.1:${this.httpPortOf(id)}/console/`

  override async assignPorts(): Promise<void> {
    await super.assignPorts()
    for (const id of this.ids) this.#httpPorts.set(id, await freePort())
  }

  override settingsOf(id: number): NodeSettings {
    return { ...super.settingsOf(id), 'millrace.http.listener': `127.0.0.1:${this.httpPortOf(id)}` }
  }

  /** Resolves to the kit's own client, logged in as `admin`. */
  async connectRaw(id: number): Promise<Client> {
    const client = await Client.connectTls(this.portOf(id), { ca: this.authority.issuer.cert })
    await logIn(client, ADMIN)
    return client
  }

  /** Resolves when every running broker applies the ACLs. */
  async allow(...acls: Acl[]): Promise<void> {
    const client = await this.connectRaw(this.brokers[0]!)
    await createAcls(client, acls).finally(() => client.close())
    const { resourceType, resourceName, principal, operation } = acls.at(-1)!
    const last = {
      resourceTypeFilter: resourceType,
      resourceNameFilter: resourceName,
      patternTypeFilter: ANY,
      principalFilter: principal,
      hostFilter: null,
      operation,
      permissionType: ANY,
    }
    for (const id of this.brokers)
      await this.withClient(id, (each) =>
        until(async () => (await each.request(describeAcls, last)).resources.length > 0),
      )
  }

  override async close(): Promise<void> {
    await super.close()
    await this.authority.remove()
  }
}
