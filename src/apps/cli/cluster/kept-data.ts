// The directory of `cluster try --data`. A file in it marks it as such, and has the options that its nodes were
// formatted with.
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

const FILE = 'cluster-try.json'

export interface Layout {
  readonly nodes: number
  readonly port: number
  readonly secure: boolean
}

/**
 * Resolves to null if the directory is new or empty. Rejects if it has other files, or if an option that is `given`
 * differs.
 */
export async function keptLayout(directory: string, given: Partial<Layout>): Promise<Layout | null> {
  await mkdir(directory, { recursive: true, mode: 0o700 })
  const files = await readdir(directory)
  if (files.length === 0) return null
  if (!files.includes(FILE))
    throw new Error(`${directory} has files that \`cluster try\` did not make: name an empty directory`)
  const kept: Partial<Layout> | null = await readFile(join(directory, FILE), 'utf8')
    .then(JSON.parse)
    .catch(() => null)
  const { nodes = 0, port = 0, secure } = kept ?? {}
  if (!(/^[1-9]$/.test(`${nodes}`) && Number.isInteger(port) && port > 0 && typeof secure === 'boolean'))
    throw new Error(`${join(directory, FILE)} is damaged`)
  const layout = { nodes: Number(nodes), port, secure }
  if (Object.entries(given).some(([name, value]) => layout[name as keyof Layout] !== value))
    throw new Error(
      `${directory} was made with --nodes ${nodes} --port ${port}${secure ? ' --secure' : ''}, which cannot change`,
    )
  return layout
}

/** Runs `prepare` in the empty directory, and marks it. After a failure it is empty again. */
export async function keep(
  directory: string,
  { nodes, port, secure }: Layout,
  prepare: () => Promise<void>,
): Promise<void> {
  // Only one of two commands that start at once can make the file.
  await writeFile(join(directory, FILE), '', { flag: 'wx' })
  try {
    await prepare()
    await writeFile(join(directory, FILE), `${JSON.stringify({ nodes, port, secure })}\n`, { flush: true })
  } catch (error) {
    const made = (await readdir(directory)).filter((name) => name === FILE || /^(secure|node-\d)$/.test(name))
    for (const name of made) await rm(join(directory, name), { recursive: true })
    throw error
  }
}
