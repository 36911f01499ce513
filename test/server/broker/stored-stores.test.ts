// A listener's keystore is replaced by AlterConfigs, on a single node and on a broker that forwards to a controller.
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect } from 'node:tls'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { CLUSTER_NAME, Operation, ResourceType } from '../../../src/base/model/acl.ts'
import { alterConfigsApi } from '../../../src/base/wire/generated/33-alter-configs.ts'
import { configsOf, deleteConfigs, setConfigs } from '../../../src/client/admin/configs.ts'
import { Client } from '../../../src/client/client.ts'
import { AUTHORIZER_SETTINGS, TestAuthority } from '../../kit/certificates.ts'
import { Client as KitClient } from '../../kit/client.ts'
import { freePort } from '../../kit/ports.ts'
import { aclOf, createAcls } from '../../kit/security.ts'
import type { NodeSettings } from '../../kit/settings.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { until } from '../../kit/until.ts'

const authority = new TestAuthority()
afterAll(() => authority.remove())
const LOCATION = 'listener.name.ssl.ssl.keystore.location'
const PASSWORD = 'listener.name.ssl.ssl.key.password'
const TRUSTED = 'listener.name.ssl.ssl.truststore.certificates'
const NEEDS_ALTER = 'decides who is trusted, so a change needs Alter on the cluster'

function withController(port: number): NodeSettings {
  return {
    listeners: `SSL://127.0.0.1:0,CONTROLLER://127.0.0.1:${port}`,
    'listener.security.protocol.map': 'SSL:SSL,CONTROLLER:SSL',
    'inter.broker.listener.name': 'SSL',
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': `1@127.0.0.1:${port}`,
  }
}

test.each(['a single node', 'a node of a cluster'])(
  '%s authorizes, reads the store, and only then takes it',
  async (kind) => {
    const first = authority.issue('node')
    const second = authority.issue('node')
    const third = authority.issue('node')
    const settings = {
      ...authority.brokerSettings('SSL'),
      ...AUTHORIZER_SETTINGS,
      'ssl.keystore.location': first.keystore,
      'ssl.client.auth': 'required',
      'millrace.shards': 1,
      ...(kind === 'a single node' ? {} : withController(await freePort())),
    }
    const broker = await TestBroker.start(settings, 'here')
    onTestFinished(() => broker.destroy())
    const tlsOf = (user: string) => {
      const { key, cert } = authority.issue(user)
      return { key, cert, ca: authority.issuer.cert }
    }
    const clientOf = async (user: string) => {
      const client = await Client.connect({ host: '127.0.0.1', port: broker.port }, { tls: tlsOf(user) })
      onTestFinished(() => client.close())
      return client
    }
    const shows = async ({ cert }: { cert: string }) => {
      const socket = connect({ host: '127.0.0.1', port: broker.port, ...tlsOf('alice') })
      await once(socket, 'secureConnect')
      const { raw } = socket.getPeerCertificate()
      socket.destroy()
      return raw.equals(new X509Certificate(cert).raw)
    }
    const admin = await clientOf('admin')
    const alice = await clientOf('alice')
    const set = async (client: Client, name: string, value: string, id = '1') =>
      (await setConfigs(client, { broker: id }, [{ name, value }])).errors.join()

    expect(await set(alice, LOCATION, '/no/such/file')).toMatch(/^(?!.*ENOENT).*authorization failed/is)
    expect(await set(admin, LOCATION, '/no/such/file')).toMatch(`${LOCATION}=/no/such/file cannot be read: ENOENT`)
    expect(await set(admin, LOCATION, authority.issue('other').keystore)).toMatch('CN=other instead of CN=node')
    expect(await set(admin, LOCATION, second.keystore, '')).toMatch('only be set for one broker')
    expect(await set(admin, 'listener.name.other.ssl.keystore.location', second.keystore)).toMatch(
      'no listener other with TLS',
    )
    expect(await set(admin, 'listener.name.ssl.ssl.client.auth', 'none')).toMatch(
      /secures a listener|Cannot update these configs/,
    )
    expect(await shows(first)).toBe(true)

    expect([await set(admin, PASSWORD, 'hush'), await set(admin, LOCATION, second.keystore)]).toEqual(['', ''])
    await until(() => shows(second))
    const [{ configs } = { configs: [] }] = await configsOf(admin, [{ broker: '1' }], [LOCATION, PASSWORD])
    expect(Object.fromEntries(configs.map(({ name, value }) => [name, value]))).toEqual({
      [LOCATION]: second.keystore,
      [PASSWORD]: null,
    })

    writeFileSync(second.keystore, third.key + third.cert)
    expect(await set(admin, LOCATION, second.keystore)).toBe('')
    expect(await shows(third)).toBe(true)

    // Whoever may set quotas may renew the node's certificate, and may not choose whom it trusts.
    const grant = async (operation: number) => {
      const client = await KitClient.connectTls(broker.port, tlsOf('admin'))
      await createAcls(client, [aclOf('CN=alice', operation, ResourceType.Cluster, CLUSTER_NAME)])
      client.close()
    }
    const replaceAll = async (configs: Record<string, string>) => {
      const named = Object.entries(configs).map(([name, value]) => ({ name, value }))
      const resources = [{ resourceType: 4, resourceName: '1', configs: named }]
      return (await alice.request(alterConfigsApi, { resources, validateOnly: false })).responses[0]!.errorMessage
    }
    const trusted = authority.issuer.cert
    await grant(Operation.AlterConfigs)
    expect(await set(admin, TRUSTED, trusted)).toBe('')
    expect(await set(alice, LOCATION, second.keystore)).toBe('')
    expect(await replaceAll({ [LOCATION]: second.keystore, [TRUSTED]: trusted })).toBeNull()
    expect(await set(alice, TRUSTED, trusted + first.cert)).toMatch(NEEDS_ALTER)
    expect(await set(alice, 'listener.name.ssl.ssl.truststore.location', first.keystore)).toMatch(NEEDS_ALTER)
    expect((await deleteConfigs(alice, { broker: '1' }, [TRUSTED])).errors.join()).toMatch(NEEDS_ALTER)
    expect(await replaceAll({ [LOCATION]: second.keystore })).toMatch(NEEDS_ALTER)
    await grant(Operation.Alter)
    expect((await deleteConfigs(alice, { broker: '1' }, [TRUSTED])).errors).toEqual([])

    await broker.stop()
    await broker.start(settings)
    expect(await shows(third)).toBe(true)
    expect((await deleteConfigs(await clientOf('admin'), { broker: '1' }, [LOCATION])).errors).toEqual([])
    await until(() => shows(first))
  },
)
