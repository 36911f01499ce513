// The stores of tests: MinIO on loopback with dummy keys, behind a proxy that can delay, drop and damage its responses,
// and a bucket in memory that stands in for other stores.

import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import { MemoryStore } from '../../../src/features/tier/service/stores/memory-store.ts'
import { openStore } from '../../../src/features/tier/service/stores/open-store.ts'
import { CLUSTER_FOLDER, type Store } from '../../../src/features/tier/service/stores/store.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import { installMinio } from '../../kit/object-store.ts'
import { freePorts } from '../../kit/ports.ts'
import { type NodeSettings, propertiesOf } from '../../kit/settings.ts'
import { retry } from '../../kit/until.ts'

export const SECRET = 'dummy-secret-key'

export function storeOf(settings: NodeSettings): Store {
  return openStore(loadSettings({ overrides: propertiesOf(settings) }).settings.tier!, loadNative())
}

/** It leaves out the folder that belongs to no topic. */
export async function keysIn(store: Store, folder = ''): Promise<string[]> {
  const keys = (await store.list(folder)).map((name) => folder + name).filter((key) => key !== CLUSTER_FOLDER)
  return (await Promise.all(keys.map((key) => (key.endsWith('/') ? keysIn(store, key) : key)))).flat().sort()
}

export type BucketResponse = readonly [status: number, body?: string | Buffer, headers?: Record<string, string>]

/** A test replaces `bucket.respond`, which may call `serve` for S3's own response. Null resets the connection. */
export async function startBucket() {
  const memory = new MemoryStore()
  const [port] = await freePorts(1)
  async function serve({ method, url, headers }: IncomingMessage, body: Buffer): Promise<BucketResponse> {
    const { pathname, searchParams } = new URL(url!, 'http://127.0.0.1')
    const key = pathname.slice('/history/'.length)
    const prefix = searchParams.get('prefix') ?? ''
    if (method === 'DELETE') return memory.remove(key).then(() => [204])
    if (method === 'PUT') {
      const etag = await memory.put(key, body, headers['if-none-match'] ? null : headers['if-match']?.slice(1, -1))
      return etag === null ? [412] : [200, '', { etag: `"${etag}"` }]
    }
    if (key === '')
      return [
        200,
        `<ListBucketResult>${(await memory.list(prefix)).map((name) => `<Key>${prefix}${name}</Key>`).join('')}</ListBucketResult>`,
      ]
    const found = await memory.get(key)
    const [from = 0, to = Number.POSITIVE_INFINITY] = headers.range?.match(/\d+/g)?.map(Number) ?? []
    if (found === null) return [404, '<Error><Code>NoSuchKey</Code></Error>']
    return from >= found.bytes.length ? [416] : [200, found.bytes.subarray(from, to + 1), { etag: `"${found.etag}"` }]
  }
  const server = createServer(async (incoming, outgoing) => {
    const body = await buffer(incoming).catch(() => null)
    const response = body && (await bucket.respond(incoming, () => serve(incoming, body)))
    if (response === null) outgoing.destroy()
    else outgoing.writeHead(response[0], response[2]).end(response[1])
  }).listen(port, '127.0.0.1')
  await once(server, 'listening')
  const bucket = {
    objects: memory.objects,
    respond: (_: IncomingMessage, usual: () => Promise<BucketResponse>): Promise<BucketResponse | null> => usual(),
    settings: bucketSettings('', port!),
    close: () => server.close().closeAllConnections(),
  }
  return bucket
}

export type Minio = Awaited<ReturnType<typeof startMinio>>

export async function startMinio(directory: string) {
  const [port, proxyPort] = await freePorts(2)
  mkdirSync(join(directory, 'minio/history'), { recursive: true })
  const server = new NodeProcess(
    [join(installMinio(), 'env/bin/minio'), 'server', '--address', `127.0.0.1:${port}`, join(directory, 'minio')],
    {
      stderrPath: join(directory, 'minio.stderr'),
      environment: {
        MINIO_ROOT_USER: 'dummy',
        MINIO_ROOT_PASSWORD: SECRET,
        MINIO_UPDATE: 'off',
        MINIO_BROWSER: 'off',
        HOME: directory,
      },
    },
  )
  const faults = { isDown: false, delayMs: 0, rangesToDamage: 0, writesToLose: 0 }
  const requests: string[] = []
  const relay = async (from: IncomingMessage, to: ServerResponse) => {
    if (faults.isDown) return void to.destroy()
    if (faults.delayMs > 0) await sleep(faults.delayMs)
    const { method, url: path, headers } = from
    requests.push(`${method} ${path}`)
    const forwarded = request({ host: '127.0.0.1', port, method, path, headers }, (response) => {
      if (headers['if-match'] && faults.writesToLose > 0 && faults.writesToLose--) return void to.destroy()
      if (headers.range && faults.rangesToDamage > 0 && faults.rangesToDamage--)
        response.once('data', (bytes) => bytes[bytes.length >> 1]++)
      response.pipe(to.writeHead(response.statusCode!, response.headers))
    })
    from.pipe(forwarded).on('error', () => to.destroy())
    to.on('close', () => to.writableFinished || forwarded.destroy())
  }
  const proxy = createServer(relay).listen(proxyPort, '127.0.0.1').unref()
  await once(proxy, 'listening')
  const settings = (prefix: string, isProxied = false) => bucketSettings(prefix, isProxied ? proxyPort! : port!)
  const store = storeOf(settings('ready'))
  await retry(() => store.put('ready', Buffer.from('yes')), 60_000).finally(() => store.close())
  const close = () => {
    proxy.close().closeAllConnections()
    return server.kill()
  }
  return { settings, faults, requests, close }
}

function bucketSettings(prefix: string, port: number) {
  return {
    'millrace.tier.url': `s3://history/${prefix}`,
    'millrace.tier.s3.endpoint': `http://127.0.0.1:${port}`,
    'millrace.tier.s3.access.key.id': 'dummy',
    'millrace.tier.s3.secret.access.key': SECRET,
  }
}
