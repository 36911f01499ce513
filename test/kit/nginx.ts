// Debian's nginx in front of an HTTP port. It sends what nginx does by default since 1.29.7: HTTP/1.1, the upstream's
// address as Host, and no header that tells of a proxy.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { send } from './http.ts'
import { NodeProcess } from './node-process.ts'
import { freePort } from './ports.ts'
import { retry } from './until.ts'

const TEMPORARY_KINDS = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']

/** Resolves to the proxy's port. `directory` gets its files. */
export async function startNginx(
  directory: string,
  upstreamPort: number,
): Promise<{ port: number; nginx: NodeProcess }> {
  const port = await freePort()
  const config = `daemon off; master_process off; pid nginx.pid; events {}
    http {
      access_log off;
      ${TEMPORARY_KINDS.map((kind) => `${kind}_temp_path ${kind};`).join(' ')}
      server {
        listen 127.0.0.1:${port};
        location / { proxy_pass http://127.0.0.1:${upstreamPort}; proxy_http_version 1.1; }
      }
    }`
  mkdirSync(directory, { recursive: true })
  writeFileSync(join(directory, 'nginx.conf'), config)
  const command = ['nginx', '-p', directory, '-c', 'nginx.conf', '-e', 'stderr']
  const nginx = new NodeProcess(command, { stderrPath: join(directory, 'stderr') })
  await retry(() => send(port, '/livez'))
  return { port, nginx }
}
