// A store behind a proxy that Node's settings name. The bucket, STS and the proxy are all on loopback.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { createServer, request, type Server } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { type AddressInfo, connect } from 'node:net'
import { pipeline } from 'node:stream'
import { promisify } from 'node:util'
import { afterAll, expect, test } from 'vitest'
import { TestAuthority } from '../../kit/certificates.ts'

const STORE = new URL('../../../src/features/tier/service/stores/s3-store.ts', import.meta.url)
const FLAGS = new URL('../../../src/base/lib/thread-flags.ts', import.meta.url)
const ROLE = `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>dummy-role</AccessKeyId>
  <SecretAccessKey>dummy</SecretAccessKey></Credentials></AssumeRoleResult></AssumeRoleResponse>`

const authority = new TestAuthority()
const servers: Server[] = []
/** The proxy was asked for these addresses. */
const proxied: string[] = []

async function listen(server: Server): Promise<string> {
  servers.push(server)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

const { key, cert } = authority.issue('store')
const plain = await listen(createServer(({ url, headers }, response) => response.end(`${headers.host}${url}`)))
const secure = await listen(
  createTlsServer({ key, cert }, ({ url, headers }, response) => response.end(`${headers.host}${url}`)),
)
const sts = await listen(createTlsServer({ key, cert }, (_, response) => response.end(ROLE)))
const proxy = await listen(
  createServer(({ url, headers }, response) => {
    proxied.push(new URL(url!).host)
    request(url!, { headers, agent: false }, (answer) => answer.pipe(response)).end()
  }).on('connect', ({ url }, socket) => {
    proxied.push(url!)
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
    pipeline(socket, connect(Number(url!.split(':')[1]), '127.0.0.1'), socket, () => undefined)
  }),
)

afterAll(async () => {
  for (const server of servers) server.close().closeAllConnections()
  await authority.remove()
})

/** Reads one object on a worker thread, as a broker does. Resolves to what the proxy was asked for. */
async function proxiedFor(endpoint: string, flags: string[], environment: object, hasKeys = true): Promise<string[]> {
  const keys = hasKeys ? { accessKeyId: 'dummy', secretAccessKey: 'dummy' } : null
  const settings = { bucket: 'history', prefix: '', region: 'us-east-1', endpoint, keys }
  const thread = `import(${JSON.stringify(STORE)}).then(async ({ S3Store }) => {
    const store = new S3Store(${JSON.stringify(settings)})
    process.stdout.write((await store.get('a b')).bytes)
    store.close()
  })`
  // With --input-type, a thread does not simply inherit the flags.
  const program = `import { threadFlags } from ${JSON.stringify(FLAGS)}
    new worker_threads.Worker(${JSON.stringify(thread)}, { eval: true, ...threadFlags() })`
  const env = {
    HTTP_PROXY: `http://${proxy}`,
    HTTPS_PROXY: `http://${proxy}`,
    NODE_EXTRA_CA_CERTS: authority.truststore,
    AWS_EC2_METADATA_DISABLED: 'true',
    ...environment,
  }
  proxied.length = 0
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, '--input-type=module', '-e', program], {
    env,
  })
  expect(stdout).toBe(`${new URL(endpoint).host}/history/a%20b`)
  return proxied
}

test.each([
  ['NODE_USE_ENV_PROXY', `http://${plain}`, [], { NODE_USE_ENV_PROXY: '1' }, [plain]],
  ['--use-env-proxy', `https://${secure}`, ['--use-env-proxy'], {}, [secure]],
  ['NO_PROXY', `https://${secure}`, [], { NODE_USE_ENV_PROXY: '1', NO_PROXY: '127.0.0.1' }, []],
  ['a proxy that Node is not told to use', `http://${plain}`, [], {}, []],
])('a request obeys %s', async (_, endpoint, flags, environment, expected) => {
  expect(await proxiedFor(endpoint, flags, environment)).toEqual(expected)
})

test('a role is assumed through the proxy too', async () => {
  const config = authority.write(
    '[default]\nrole_arn=arn:aws:iam::000000000000:role/dummy\nsource_profile=keys\n' +
      '[profile keys]\naws_access_key_id=dummy\naws_secret_access_key=dummy\n',
  )
  const environment = {
    NODE_USE_ENV_PROXY: '1',
    AWS_CONFIG_FILE: config,
    AWS_SHARED_CREDENTIALS_FILE: authority.write(''),
    AWS_ENDPOINT_URL: `https://${sts}`,
  }
  expect(await proxiedFor(`https://${secure}`, [], environment, false)).toEqual([sts, secure])
})
