// Debian's PostgreSQL, in a directory of its own. It listens on a Unix socket only, and refuses to run as root.
import { chmodSync, readdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { NodeProcess } from '../../kit/node-process.ts'
import { runToEnd } from '../../kit/run.ts'
import { retry } from '../../kit/until.ts'
import { ROOT } from '../lib/verify.ts'

/** `tables` is a file of the repository. */
export async function startPostgres(directory: string, tables: string) {
  const programs = `/usr/lib/postgresql/${readdirSync('/usr/lib/postgresql').at(-1)}/bin`
  const as = process.getuid!() === 0 ? ['setpriv', '--reuid=postgres', '--regid=postgres', '--clear-groups'] : []
  const data = join(directory, 'database')
  chmodSync(dirname(directory), 0o711)
  chmodSync(directory, 0o1777)
  await runToEnd([...as, `${programs}/initdb`, '--no-sync', '-U', 'postgres', '-D', data], { cwd: directory })
  const env = { PGHOST: data, PGPORT: '5432', PGUSER: 'postgres', PGDATABASE: 'postgres' }
  const psql = (...words: string[]) => runToEnd([`${programs}/psql`, '-XAt', ...words], { env })

  let server: NodeProcess
  async function start(): Promise<void> {
    const command = [...as, `${programs}/postgres`, '-D', data, '-k', data, '-h', '']
    server = new NodeProcess(command, { stderrPath: `${data}.stderr`, cwd: directory, environment: env })
    await retry(() => psql('-c', 'SELECT 1'))
  }
  /** With this signal it does not wait for its clients. */
  async function stop(): Promise<void> {
    const stopping = server.stop()
    server.signal('SIGINT')
    await stopping
  }

  await start()
  await psql('-f', join(ROOT, tables))
  return { env, psql, start, stop }
}
